#pragma once
// What the coordinator tells of hosts: what they say of themselves, and what the nodes say of them.

#include "actors/coordinator/hosts/host_states.hpp"
#include "cli/session.hpp"

#include <boost/json.hpp>
#include <set>
#include <string>

namespace custos::cli {

/// Where the coordinator tells what the nodes know of hosts, and where it has the hosts themselves.
result<std::string> judged_hosts(session& s);
result<std::string> trusted_hosts(session& s);

/// By host: whether it can be reached, and what it says of itself.
result<boost::json::object> host_statuses(session& s);
/// By host: the last verdict on it and its binding, of every host that has attested.
result<boost::json::object> verdicts(session& s);

struct verdict_list {
  boost::json::object hosts;     ///< The same as verdicts() returns.
  bool is_large_fleet = false;   ///< If this is set, `hosts` is empty.
  std::set<std::string> missing; ///< The nodes that did not answer, each with the reason.
};
/// Reads the verdicts and reports whether all nodes answered. Unless `waits` is set, a node that is
/// slow counts as not answering. With `only_few`, it stops if the fleet is large and the
/// coordinator has a better way to list it.
result<verdict_list> read_verdicts(session& s, bool waits, bool only_few = false);

/// Of both; without verdicts where this coordinator knows no trust authority cluster.
result<std::vector<coordinator::host_state>> known_hosts(session& s);
/// As a table, in the width of the terminal if it is one; or as objects.
void show_hosts(const session& s, const std::vector<coordinator::host_state>& hosts);

} // namespace custos::cli
