#pragma once
// The operation that names the hosts which a change would affect, without making the change.

#include "actors/coordinator/changes/consent_rule.hpp"
#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Fails if the changes delete a host group that is still in use. The nodes refuse that, but their
/// prediction does not.
async<> check_deletions(const cluster_nodes& nodes, const object_changes& changes);

void add_change_preview_operation(operations& to, const rooms& in);

} // namespace custos::coordinator
