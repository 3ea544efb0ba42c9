#pragma once
// The results of `custos-host check-boot` that hosts report in their status. Root on a host
// controls them, so they are only displayed. Pure.

#include "actors/coordinator/hosts/host_states.hpp"
#include "messages/protocol/host_report.hpp"

#include <optional>

namespace custos::coordinator {

/// Returns the report of `host` in `statuses`, which is as for host_states(). Returns nullopt if
/// the host has no bound volume, is away, or runs an agent that makes no such report. Its `problem`
/// is untrusted text. A report about an approval that is not pending any more is "unknown".
std::optional<protocol::reported_check> boot_report_of(const boost::json::object& statuses,
                                                       const host_state& host);

/// Adds one report to the counts of hosts by their answer.
void count_boot_report(boost::json::object& counts, const protocol::reported_check& report);

} // namespace custos::coordinator
