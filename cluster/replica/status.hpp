#pragma once
// The state of the cluster, as derived from one replica and its links to the other nodes.

#include "cluster/link/link.hpp"
#include "cluster/replica/replica.hpp"
#include "messages/cluster.hpp"

#include <vector>

namespace custos::cluster::replica {

/// Returns the status of the cluster and its members. The caller adds what only the process knows:
/// the names of cluster and node, and this node's program version, certificate and problem.
cluster_status status_of(const replica& own, const std::vector<link::link_status>& links,
                         milliseconds now);

/// Returns true if most of the other voters refuse this node as not a member. This is how a node
/// learns that it was removed while it was away. Standbys do not count: a majority of the voters
/// knows a node that has just joined, but standbys may lag.
bool refused_by_majority(const replica& own, const std::vector<link::link_status>& links);

} // namespace custos::cluster::replica
