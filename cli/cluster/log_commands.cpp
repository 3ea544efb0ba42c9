#include "cli/cluster/log_commands.hpp"

#include "adapters/json/member.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/commands.hpp"
#include "cluster/config/common_version.hpp"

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
  bool yes = false;
};

/// A node that cannot use etcd would stop following the configuration after the move.
result<void> check_nodes_reach_etcd(session& s, const bj::object& status) {
  for (const auto& item : json::array_of(status, "members")) {
    const auto& member = json::object_in(item);
    const auto url = json::text_of(member, "url");
    auto checked = url.empty()
                       ? make_error(errc::unavailable, "it has never run. Start or remove it")
                       : s.ask_node(url, "POST", "/cluster/v1/log",
                                    bj::object{{"to", "etcd"}, {"check", true}});
    if (!checked) {
      checked.failure().message.insert(0, "nothing was moved, because of the node " +
                                              std::string(json::text_of(member, "node")) + ": ");
      return checked.failure();
    }
  }
  return {};
}

/// A node that is not connected may have changes that the recovering one lacks.
result<void> check_nodes_are_connected(const bj::object& status) {
  std::string away;
  for (const auto& item : json::array_of(status, "members")) {
    const auto& member = json::object_in(item);
    if (const auto link = json::text_of(member, "link"); link != "self" && link != "up")
      away += (away.empty() ? "" : ", ") + json::text_of(member, "node");
  }
  if (away.empty())
    return {};
  return make_error(errc::revision_conflict,
                    "nothing was changed, because these nodes are not connected: " + away +
                        ". Their later changes would be lost, and they would have to be replaced. "
                        "Start them, or add --yes if they are gone");
}

/// Returns the status of the cluster. A move to etcd needs each node's URL and version, so it waits
/// briefly for those of a node that has just joined or been upgraded.
result<bj::value> status_before_move(session& s, const use_log_arguments& a) {
  const auto deadline = std::chrono::steady_clock::now() + new_node_report_timeout;
  const auto has_url = [](const bj::value& member) {
    return json::object_in(member).contains("url");
  };
  for (;; std::this_thread::sleep_for(log_poll_pause)) {
    CUSTOS_TRY(auto answer, s.ask_node(a.node, "GET", "/cluster/v1/status"));
    const auto& status = json::object_in(answer);
    const bool is_complete =
        std::ranges::all_of(json::array_of(status, "members"), has_url) &&
        json::number_of(status, "common_version") >= cluster::cluster_version_etcd;
    if (is_complete || a.to != "etcd" || std::chrono::steady_clock::now() > deadline)
      return answer;
  }
}

result<bj::value> move_node_log(session& s, const use_log_arguments& a) {
  CUSTOS_TRY(const auto answer, status_before_move(s, a));
  const auto& before = json::object_in(answer);
  if (!before.contains("log"))
    return make_error(errc::unsupported, "this node has no support for etcd. Upgrade all nodes");
  const bool moves = a.recovers || json::text_of(before, "log") != a.to;
  if (a.recovers && !a.yes)
    CUSTOS_CHECK(check_nodes_are_connected(before));
  if (moves && !a.recovers && a.to == "etcd")
    CUSTOS_CHECK(check_nodes_reach_etcd(s, before));
  if (moves)
    CUSTOS_CHECK(s.ask_node(a.node, "POST", "/cluster/v1/log",
                            bj::object{{"to", a.to}, {"recover", a.recovers}}));
  return keep_trying(s, [&]() -> result<bj::value> {
    CUSTOS_TRY(const auto again, s.ask_node(a.node, "GET", "/cluster/v1/status"));
    const auto& now = json::object_in(again);
    const std::string problem(json::text_of(now, "log_problem"));
    if (!moves && !problem.empty())
      return make_error(errc::revision_conflict, "the log is in etcd already, but " + problem);
    if (json::text_of(now, "log") != a.to || json::text_of(now, "leader").empty() ||
        !problem.empty())
      return make_error(errc::unavailable, "the move has not ended yet. Watch it with `custos "
                                           "cluster status --node`. " +
                                               problem);
    return bj::value(bj::object{{"log", a.to}, {"leader", json::text_of(now, "leader")}});
  });
}

result<bj::value> move_coordinator_log(session& s, const use_log_arguments& a) {
  CUSTOS_CHECK(s.ask("GET", coordinators_route));
  return keep_trying(s, [&]() -> result<bj::value> {
    CUSTOS_CHECK(
        s.ask("POST", std::string("/api/custos/v1/coordinator-log"), bj::object{{"to", a.to}}));
    return bj::value(bj::object{{"log", a.to}});
  });
}

result<bj::value> list_coordinators(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", coordinators_route));
  const auto& group = json::object_in(answer);
  if (const auto problem = json::text_of(group, "log_problem"); !problem.empty())
    s.warn(std::string(problem));
  else if (json::text_of(group, "log") == "etcd")
    s.say("The coordinators keep their log in etcd.");
  return s.options().output == "text" ? bj::value(json::array_of(group, "coordinators")) : answer;
}

void add_log_argument(CLI::App* command, std::string& to) {
  command->add_option("LOG", to, "etcd, or embedded for the log that needs no other service")
      ->check(CLI::IsMember({"etcd", "embedded"}))
      ->required();
}

result<void> withdraw_old_keys(session& s) {
  CUSTOS_CHECK(s.ask_and_warn("DELETE", std::string("/api/custos/v1/old-coordinator-keys")));
  return {};
}

result<void> remove_coordinator(session& s, const std::string& name) {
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
  nodes->add_flag("--yes", a.yes, "Recover even if other nodes are not connected");

  auto* const group = commands.group("coordinator", "Coordinators that take over from each other");
  commands.command(group, "list", "List the coordinators, and show which one is active",
                   list_coordinators);
  const auto [remove, name] = commands.command(
      group, "remove",
      "Remove a coordinator that is lost or has been stopped, and withdraw its key",
      remove_coordinator);
  remove->add_option("name", name, "Its name, as `custos coordinator list` shows it")->required();
  commands.command(group, "withdraw-old-keys",
                   "Withdraw the keys of coordinators that were lost or removed before the upgrade",
                   withdraw_old_keys);
  const auto [coordinators, c] =
      commands.command(group, "use-log", "Move the coordinators' replicated log to etcd or back",
                       move_coordinator_log);
  add_log_argument(coordinators, c.to);
}

} // namespace custos::cli
