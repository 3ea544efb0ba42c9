// custos server remove: takes a server's node and coordinator out of the site.

#include "actors/coordinator/people/key_list_calls.hpp"
#include "adapters/json/member.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/cluster/past_removals.hpp"
#include "cli/confirm.hpp"
#include "cli/coordinator/outliving_access.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/rekey/key_switch.hpp"
#include "cli/rekey/rekey_command.hpp"
#include "cli/rekey/server_list_command.hpp"
#include "cli/since.hpp"
#include "cli/warn.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Reading the status makes the inventory follow the nodes.
result<void> await_inventory_without(session& s, const std::string& name) {
  return keep_trying(s, [&]() -> result<void> {
    CUSTOS_TRY(const auto nodes, s.ask("GET", below(cluster_path(s, cluster_kind::trust_authority),
                                                    "/status?patience-ms=3000")));
    if (member_of(nodes, name) == nullptr)
      return {};
    return make_error(errc::unavailable,
                      "the inventory still has " + name + ". See `custos cluster status`");
  });
}

/// Returns whether another coordinator becomes active when the active one stops.
bool has_successor(const protocol::coordinator_list& group) {
  return group.coordinators.size() > (group.log == "etcd" ? 1U : 2U);
}

result<bj::value> remove_server(session& s, const std::string& name) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto group, read_coordinators(s));
  CUSTOS_TRY(const auto url, chosen_node(s, "", name));
  CUSTOS_TRY(const auto nodes, read_cluster_report(s, url));
  const auto coordinator =
      std::ranges::find(group.coordinators, name, &protocol::listed_coordinator::name);
  const bool has_coordinator = coordinator != group.coordinators.end();
  const bool has_node =
      std::ranges::count(nodes.members, name, &protocol::reported_node::node) != 0;
  const bj::object outcome{{"removed", name}, {"node", has_node}, {"coordinator", has_coordinator}};
  if (!has_node && !has_coordinator) {
    CUSTOS_TRY(const auto had_node, has_removed_node(s, url, name));
    CUSTOS_TRY(const auto had_coordinator, has_removed_coordinator(s, name));
    if (!had_node && !had_coordinator)
      return field_error(errc::not_found, "NAME",
                         "no server is named " + name + ". `custos server list` shows the servers");
    s.warn(name + " has been removed already, so nothing has changed");
    return is_for_people(s) ? bj::value() : bj::value(outcome);
  }
  if (has_coordinator && coordinator->active)
    return field_error(errc::invalid_argument, "NAME",
                       "nothing was changed, because " + name + " has the active coordinator. " +
                           (has_successor(group)
                                ? "Stop it, and run the command again"
                                : "No other one can take over, so switch it off and run `custos "
                                  "recover` on the server that stays"));
  const bool is_running = std::ranges::any_of(
      nodes.members, [&name](const auto& one) { return one.node == name && one.is_up(); });
  CUSTOS_CHECK(require_consent(
      s,
      (is_running ? "The server " + name + " is running. Its removal" : "The removal of " + name) +
          " cannot be undone, and ends the logins that were made for it, with all copies. It can "
          "join again only after `custos server set-aside`."));
  s.remarks().has_consent = true; // That covers the removal of its coordinator.
  // The server may have the keys of that rekey already.
  CUSTOS_CHECK(forget_interrupted_rekey(s.options().context));
  if (has_node)
    CUSTOS_CHECK(s.ask_node(url, "DELETE", "/cluster/v1/members/" + segment(name)));
  CUSTOS_CHECK(await_inventory_without(s, name));
  if (has_coordinator)
    CUSTOS_CHECK(s.ask_and_warn("DELETE", coordinators_route + "/" + segment(name)));
  for (const auto& warning :
       outliving_access_and_keys(s, std::string(protocol::root_login_prefix) + name))
    s.warn(warning);
  warn("The disk of " + name +
       " still has the site's keys. Erase it, or if it may be in other hands, run `custos cluster "
       "rekey`.");
  if (is_for_people(s))
    return bj::value("The server " + name + " is removed.");
  return bj::value(outcome);
}

} // namespace

void add_server_commands(command_set& commands) {
  auto* const group = commands.group("server", "The machines that give hosts their keys");
  add_server_list_command(commands, group);
  add_server_token_command(commands, group);
  const auto [remove, name] = commands.command(
      group, "remove", "Remove a server that is lost or retired, and withdraw its access",
      remove_server);
  remove->add_option("NAME", name, "Name of the server")->required();
  add_yes_flag(remove);
  add_set_aside_command(commands, group);
}

} // namespace custos::cli
