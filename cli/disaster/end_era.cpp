// custos cluster end-era: stops the servers of another era of the site.

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/earlier_eras.hpp"
#include "cli/readable.hpp"
#include "cluster/config/config_store_actor.hpp"

#include <sstream>

namespace custos::cli {

namespace {

struct end_era_arguments {
  std::string id;
  std::string node;
};

/// Calls the servers that a restore on this machine has left running, which shows them the login's
/// proofs. Returns those that have stopped, and warns of the others.
std::vector<std::string> stop_known_rivals(session& s, const std::string& own_node) {
  const auto known = files::read_text_file(rival_servers_file, files::pem_file_bytes_max);
  std::vector<std::string> stopped;
  // The login learns the new proof from any answer.
  if (!known || !s.ask_node(own_node, "GET", "/cluster/v1/status"))
    return stopped;
  std::istringstream lines{std::string(*known)};
  for (std::string url; std::getline(lines, url);)
    if (const auto answer = s.ask_node(url, "GET", "/cluster/v1/status");
        !answer && answer.failure().check == cluster::out_of_service_check)
      stopped.push_back(url);
    else
      s.warn(url + " is not known to have stopped. Switch it off, or repeat this command");
  return stopped;
}

result<boost::json::value> end_era(session& s, const end_era_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  CUSTOS_CHECK(require_consent(s, "The servers of cluster " + a.id + " then stop for good, and " +
                                      url + " goes on without their changes."));
  CUSTOS_TRY(auto answer, s.ask_node(url, "DELETE", "/cluster/v1/eras/" + segment(a.id)));
  const auto stopped = stop_known_rivals(s, url);
  if (stopped.empty())
    s.warn("no server of that era has been reached. They give out keys until a host or a login "
           "that knows this calls them. To stop one now, run `custos cluster status --node URL`");
  if (answer.is_object())
    answer.get_object()["stopped"] = boost::json::value_from(stopped);
  if (!is_for_people(s))
    return answer;
  return boost::json::value(
      "The era of cluster " + a.id + " has ended." +
      (stopped.empty() ? "" : " These servers have stopped: " + text::joined(stopped)));
}

} // namespace

void add_end_era_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "end-era", "End another era of this site, whose servers may still run", end_era);
  c->add_option("ID", a.id, "Id of the other cluster, as `custos status` shows it")->required();
  c->add_option("--node", a.node, any_node_help);
}

} // namespace custos::cli
