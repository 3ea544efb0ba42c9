#pragma once
// The one answer to "whom does this change affect?". Each node judges the hosts that it knows with
// the gate's own code and the register of keys, and the newest verdict on a host decides.

#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/impact/impact.hpp"

namespace custos::coordinator {

/// Returns those of the nodes that have answered lately, with a short timeout and without a task.
cluster_nodes nodes_for_prediction(const cluster_nodes& nodes,
                                   std::chrono::milliseconds patience = {});

/// Returns writes as {"put": [...], "erase": [...]}. Of several to one object, the last counts.
boost::json::object proposal_of(const protocol::config_writes& writes);

/// Fails only if the nodes refuse the changes as invalid.
async<protocol::change_impact> predict(const cluster_nodes& nodes, boost::json::object changes,
                                       std::chrono::milliseconds patience = {});

/// Removes the hosts of the inventory, because nodes do not know one that has not been bound yet.
void drop_known_hosts(std::vector<protocol::unmatched_name>& names, const inventory& known);

} // namespace custos::coordinator
