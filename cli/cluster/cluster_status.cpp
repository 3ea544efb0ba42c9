#include "cli/cluster/cluster_status.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/host_report.hpp"

#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

void show_nodes(const session& s, const std::string& heading, const bj::array& rows,
                const std::vector<std::string>& away) {
  std::cout << text::printable(heading) << "\n\n";
  s.show(rows);
  for (const auto& name : away)
    std::cout << "\n"
              << text::printable(name +
                                 " is away. Start it, or if it is lost, run `custos cluster "
                                 "remove " +
                                 text::shell_operand(name) + "`.")
              << "\n";
}

std::string count_of_nodes(std::size_t all, std::size_t away) {
  return std::to_string(all - away) + " of " + std::to_string(all) +
         (all == 1 ? " node" : " nodes");
}

void show_view_of_node(const session& s, const protocol::cluster_report& status) {
  bj::array rows;
  std::vector<std::string> away;
  for (const auto& member : status.members) {
    if (!member.is_up())
      away.push_back(member.node);
    rows.push_back(bj::object{
        {"node", member.node},
        {"role", member.role},
        {"state", member.is_up() ? "up" : "away"},
        {"lag", member.is_up() ? bj::value(static_cast<std::int64_t>(member.lag)) : bj::value()},
        {"version", member.version},
        {"url", member.url},
        {"problem", member.problem}});
  }
  const auto& leader = status.leader;
  auto heading = "Cluster " + status.cluster_name + ", as " + status.node + " sees it: ";
  heading += count_of_nodes(rows.size(), away.size()) + " up, and ";
  heading +=
      leader.empty() ? "none leads, so the configuration cannot change." : leader + " leads.";
  if (status.log == "etcd")
    heading += " The log is in etcd.";
  for (const auto& problem : {status.problem, status.serving_problem, status.log_problem})
    if (!problem.empty())
      heading += " Problem: " + problem + ".";
  show_nodes(s, heading, rows, away);
}

void show_view_of_coordinator(const session& s, const bj::object& statuses) {
  bj::array rows;
  std::vector<std::string> away;
  for (const auto& node : statuses) {
    const auto answer = protocol::decode<protocol::member_status>(json::object_in(node.value()));
    if (!answer.reachable)
      away.emplace_back(node.key());
    rows.push_back(bj::object{{"node", node.key()},
                              {"state", answer.reachable ? "up" : "away"},
                              {"problem", answer.message}});
  }
  show_nodes(s, "The coordinator reaches " + count_of_nodes(rows.size(), away.size()) + ".", rows,
             away);
}

/// Only nodes know the leader, and they accept only callers with a certificate.
void show_best_view(session& s, const bj::object& statuses) {
  const auto is_up = [](const auto& node) {
    return protocol::decode<protocol::member_status>(json::object_in(node.value())).reachable;
  };
  const auto* const first = std::ranges::find_if(statuses, is_up);
  if (first != statuses.end() && !s.options().certificate.empty()) {
    const auto view = read_cluster_report(s, std::string(first->key()));
    if (view)
      return show_view_of_node(s, *view);
    warn("The leader is unknown. " + complaint_of(view.failure()));
  }
  show_view_of_coordinator(s, statuses);
}

} // namespace

result<void> show_cluster_status(session& s, const std::string& node) {
  CUSTOS_TRY(const auto answer,
             node.empty()
                 ? s.ask("GET", below(cluster_path(s, cluster_kind::trust_authority), "/status"))
                 : s.ask_node(node, "GET", protocol::cluster_report_path));
  if (!is_for_people(s))
    s.show(answer);
  else if (node.empty())
    show_best_view(s, json::object_in(answer));
  else
    show_view_of_node(s, protocol::decode<protocol::cluster_report>(json::object_in(answer)));
  return {};
}

} // namespace custos::cli
