#pragma once
// Waits until the nodes have applied a change, without waiting again for a node that is away.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Returns the nodes that answered their last call. If none did, it returns all of them.
std::vector<member> answering_nodes(const coordinator_ports& in, const std::vector<member>& nodes);

/// Returns when each answering node has applied all committed changes, or has had two seconds to do
/// so. It cannot fail, because the changes are committed.
later<void> await_followers(const rooms& in, std::vector<member> nodes);

} // namespace custos::coordinator
