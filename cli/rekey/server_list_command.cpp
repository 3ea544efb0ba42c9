#include "cli/rekey/server_list_command.hpp"

#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "messages/protocol/overview.hpp"

#include <map>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// A server may lack either of its two services.
struct listed_server {
  std::optional<bool> serves_hosts, serves_console;
  std::string problem, console_url;
};

const char* service_state(std::optional<bool> works) {
  if (!works)
    return "none";
  return *works ? "up" : "down";
}

result<bj::value> list_servers(session& s) {
  CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_TRY(const auto answer,
             s.ask("GET", std::string("/api/custos/v1/overview?hosts=false&patience-ms=3000")));
  const auto site = protocol::decode<protocol::overview>(json::object_in(answer));
  std::map<std::string, listed_server> servers;
  for (const auto& cluster : site.trust_authority)
    for (const auto& node : cluster.nodes) {
      servers[node.node].serves_hosts = node.answers;
      servers[node.node].problem = node.problem;
    }
  CUSTOS_TRY(const auto group,
             s.uses_nodes() ? result(protocol::coordinator_list()) : read_coordinators(s));
  for (const auto& one : group.coordinators) {
    servers[one.name].serves_console = one.answers;
    servers[one.name].console_url = one.url;
  }
  bj::array rows;
  for (const auto& [name, one] : servers)
    rows.push_back(
        bj::object{{"server", name},
                   {"key_service", service_state(one.serves_hosts)},
                   {"console", s.uses_nodes() ? "unknown" : service_state(one.serves_console)},
                   {"url", one.console_url},
                   {"problem", one.problem}});
  return bj::value(std::move(rows));
}

} // namespace

void add_server_list_command(command_set& commands, CLI::App* group) {
  commands.command(group, "list", "List the servers, and whether their services answer",
                   list_servers);
}

} // namespace custos::cli
