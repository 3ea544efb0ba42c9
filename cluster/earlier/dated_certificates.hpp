#pragma once
// Earlier releases issued certificates with an expiry date. These functions let a node that was
// upgraded do without them.

#include "cluster/store/node_store.hpp"

namespace custos::cluster {

/// Returns the node's identity. If an earlier release has issued its certificate, an undated one
/// for the same key takes its place. Nothing is stored.
result<node_identity> undated_identity(const node_store& node);
/// Returns the cluster's keys with the time of the upgrade, for a backup or a node that joins.
result<cluster_keys> keys_to_pass_on(const node_store& node);
/// Returns the time of the upgrade to undated certificates. If the node has none yet, it stores
/// `now`. Fails if the store does.
result<crypto::unix_seconds> undated_since(node_store& node, crypto::unix_seconds now);

} // namespace custos::cluster
