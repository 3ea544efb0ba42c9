#include "cli/cluster/log_commands.hpp"

#include "adapters/json/member.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/cluster/past_removals.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/earlier/old_coordinator_keys.hpp"
#include "cli/impact/announcement.hpp"
#include "cluster/config/common_version.hpp"

#include <algorithm>
#include <thread>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::chrono::milliseconds log_poll_pause{100};
constexpr std::chrono::seconds new_node_report_timeout{5};

struct use_log_arguments {
  std::string to;
  std::string node;
  bool recovers = false;
};

/// A node that cannot use etcd would stop following the configuration after the move.
result<void> check_nodes_reach_etcd(session& s, const protocol::cluster_report& status) {
  for (const auto& member : status.members) {
    auto checked = member.url.empty()
                       ? make_error(errc::unavailable, "it has never run. Start or remove it")
                       : s.ask_node(member.url, "POST", "/cluster/v1/log",
                                    bj::object{{"to", "etcd"}, {"check", true}});
    if (!checked) {
      checked.failure().message.insert(0, "nothing was moved, because of the node " + member.node +
                                              ": ");
      return checked.failure();
    }
  }
  return {};
}

/// A node that is not connected may have changes that the recovering one lacks.
result<void> agree_on_absent_nodes(const session& s, const protocol::cluster_report& status) {
  std::string away;
  for (const auto& member : status.members)
    if (!member.is_up())
      away += (away.empty() ? "" : ", ") + member.node;
  if (away.empty())
    return {};
  return require_consent(s, "These nodes are not connected: " + away +
                                ". Unless you start them first, their later changes are lost, and "
                                "they have to be replaced.");
}

/// Returns the status of the cluster. A move to etcd needs each node's URL and version, so it waits
/// briefly for those of a node that has just joined or been upgraded.
result<protocol::cluster_report> status_before_move(session& s, const use_log_arguments& a) {
  const auto deadline = std::chrono::steady_clock::now() + new_node_report_timeout;
  const auto has_url = [](const protocol::reported_node& member) { return !member.url.empty(); };
  for (;; std::this_thread::sleep_for(log_poll_pause)) {
    CUSTOS_TRY(auto status, read_cluster_report(s, a.node));
    const bool is_complete = std::ranges::all_of(status.members, has_url) &&
                             status.common_version >= cluster::cluster_version_etcd;
    if (is_complete || a.to != "etcd" || std::chrono::steady_clock::now() > deadline)
      return status;
  }
}

result<bj::value> move_node_log(session& s, const use_log_arguments& a) {
  CUSTOS_TRY(const auto before, status_before_move(s, a));
  if (before.log.empty())
    return make_error(errc::unsupported, "this node has no support for etcd. Upgrade all nodes");
  const bool moves = before.log != a.to || (a.recovers && before.log == "etcd");
  if (moves && a.recovers)
    CUSTOS_CHECK(agree_on_absent_nodes(s, before));
  if (moves && !a.recovers && a.to == "etcd")
    CUSTOS_CHECK(check_nodes_reach_etcd(s, before));
  if (moves)
    CUSTOS_CHECK(s.ask_node(a.node, "POST", "/cluster/v1/log",
                            bj::object{{"to", a.to}, {"recover", a.recovers}}));
  return keep_trying(s, [&]() -> result<bj::value> {
    CUSTOS_TRY(const auto now, read_cluster_report(s, a.node));
    const auto& problem = now.log_problem;
    if (!moves && !problem.empty())
      return make_error(errc::revision_conflict, "the log is in etcd already, but " + problem);
    if (now.log != a.to || now.leader.empty() || !problem.empty())
      return make_error(errc::unavailable, "the move has not ended yet. Watch it with `custos "
                                           "cluster status --node`. " +
                                               problem);
    return bj::value(bj::object{{"log", a.to}, {"leader", now.leader}});
  });
}

result<bj::value> move_coordinator_log(session& s, const use_log_arguments& a) {
  CUSTOS_TRY(const auto group, read_coordinators(s));
  if (group.log == a.to && group.log_problem.empty())
    return bj::value(bj::object{{"log", a.to}});
  return keep_trying(s, [&]() -> result<bj::value> {
    CUSTOS_CHECK(
        s.ask("POST", std::string("/api/custos/v1/coordinator-log"), bj::object{{"to", a.to}}));
    return bj::value(bj::object{{"log", a.to}});
  });
}

result<bj::value> list_coordinators(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", coordinators_route));
  const auto group = protocol::decode<protocol::coordinator_list>(json::object_in(answer));
  if (!group.log_problem.empty())
    s.warn(group.log_problem);
  else if (group.log == "etcd")
    s.say("The coordinators keep their log in etcd.");
  if (s.options().output != "text")
    return answer;
  // The table also has the columns that only a later release knows.
  return bj::value(json::array_of(json::object_in(answer),
                                  protocol::name_of<&protocol::coordinator_list::coordinators>));
}

void add_log_argument(CLI::App* command, std::string& to) {
  command->add_option("LOG", to, "etcd, or embedded for the log that needs no other service")
      ->check(CLI::IsMember({"etcd", "embedded"}))
      ->required();
}

result<void> remove_coordinator(session& s, const std::string& name) {
  CUSTOS_TRY(const auto group, read_coordinators(s));
  if (!std::ranges::contains(group.coordinators, name, &protocol::listed_coordinator::name)) {
    CUSTOS_TRY(const auto was_removed, has_removed_coordinator(s, name));
    if (!was_removed)
      return field_error(errc::not_found, "NAME",
                         "no coordinator is named " + name +
                             ". `custos coordinator list` lists them");
    s.warn(name + " has been removed already, so nothing has changed");
    return {};
  }
  CUSTOS_CHECK(s.ask_and_warn("DELETE", std::string(coordinators_route) + "/" + segment(name)));
  return {};
}

} // namespace

result<void> move_log(session& s, const std::string& node, const std::string& to) {
  CUSTOS_CHECK(node.empty() ? move_coordinator_log(s, {to, {}}) : move_node_log(s, {to, node}));
  return {};
}

void add_log_commands(command_set& commands, CLI::App* cluster) {
  const auto [nodes, a] = commands.command(
      cluster, "use-log", "Move the nodes' replicated log to etcd or back, while they keep serving",
      move_node_log);
  add_log_argument(nodes, a.to);
  nodes->add_option("--node", a.node, "Name or URL of a running node")->required();
  nodes->add_flag(
      "--recover", a.recovers,
      "Continue from this node's copy of the log, because etcd is lost or was restored");
  add_yes_flag(nodes);

  auto* const group = commands.group("coordinator", "Coordinators that take over from each other");
  commands.command(group, "list", "List the coordinators, and show which one is active",
                   list_coordinators);
  const auto [remove, name] = commands.command(
      group, "remove",
      "Remove a coordinator that is lost or has been stopped, and withdraw its key",
      remove_coordinator);
  remove->add_option("name", name, "Its name, as `custos coordinator list` shows it")->required();
  add_yes_flag(remove);
  add_withdraw_old_keys_command(commands, group);
  const auto [coordinators, c] =
      commands.command(group, "use-log", "Move the coordinators' replicated log to etcd or back",
                       move_coordinator_log);
  add_log_argument(coordinators, c.to);
}

} // namespace custos::cli
