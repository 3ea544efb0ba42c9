#pragma once
// The number of hosts in each state over time. The samples form a ring of fixed size in the store
// of the tasks, which survives a restart and a takeover but is not part of a backup.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

inline constexpr std::int64_t history_step_s = 300;
inline constexpr std::int64_t history_hours_max = 7L * 24;

/// Stores a sample, and the times of the last backups, unless the current step has one. A failure
/// is written to the audit log.
later<void> sample_host_states(const rooms& in);

/// Returns {"step_s", "points"} for the time from `from` on. The last point is the current state.
async<boost::json::object> host_series(const rooms& in, std::int64_t from,
                                       std::chrono::milliseconds patience);

} // namespace custos::coordinator
