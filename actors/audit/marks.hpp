#pragma once
// Records in which a log states what it lacks, or that it is complete.

#include "actors/audit/reading.hpp"

namespace custos::audit {

/// The cluster was restored from a backup. If the log begins here, the earlier one is missing.
inline constexpr const char* restore_action = "cluster.restore";
/// The server found records without a signature at its start, and does not vouch for them.
inline constexpr const char* unvouched_action = "audit.unvouched";
/// A coordinator writes this, and a checkpoint, when another one has become active.
inline constexpr const char* standby_action = "audit.standby";

/// Returns the query that finds a record only if a log that ends at `last` ends in that way.
inline record_query standby_mark_query(std::uint64_t last) {
  record_query out;
  out.after = last < 2 ? 0 : last - 2;
  out.action = standby_action;
  return out;
}

} // namespace custos::audit
