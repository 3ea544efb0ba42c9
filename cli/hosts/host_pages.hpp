#pragma once
// The states of all hosts, for `custos host list` and the commands that build on it. The hosts of a
// small fleet are asked now. A large fleet is read from the coordinator's listing, page by page.

#include "actors/coordinator/hosts/host_listing.hpp"
#include "cli/session.hpp"

namespace custos::cli {

struct host_selection {
  std::vector<std::string> states; ///< Hosts in these states are selected, or all if it is empty.
  bool boot_problems = false;      ///< Hosts that report a boot problem are selected as well.
  std::size_t hosts_max = SIZE_MAX;
  attestation::boot_filter boot = {}; ///< Every selected host must meet this too.
  bool only_unknown_boots = false;    ///< As in host_query.
};

/// Returns the selected hosts, beginning with those that need attention. It warns of hosts
/// that the boot filter cannot judge.
result<std::vector<coordinator::listed_host>> read_hosts(session& s, const host_selection& wanted);

/// Returns the text for the column WHY, or an empty one if the host reports no boot problem.
std::string boot_problem_of(const coordinator::listed_host& host);

} // namespace custos::cli
