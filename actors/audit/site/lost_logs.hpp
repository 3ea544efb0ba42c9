#pragma once
// If a node is lost together with the node that has its copy, nothing of its log is left. Only the
// record of the recovery shows that there was one.

#include "actors/audit/trail.hpp"

namespace custos::audit {

/// Returns the query for the records in which a node goes on without the others.
record_query recovery_query();

/// Adds a gap for each node that the record in `line` names as lost, unless `gaps` has the end of a
/// copy of its log. Fails if the line is not a record.
result<void> add_lost_logs(const std::string& line, std::vector<trail_gap>& gaps);

} // namespace custos::audit
