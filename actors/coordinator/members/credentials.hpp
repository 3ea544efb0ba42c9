#pragma once
// The calls to nodes with which a coordinator withdraws and replaces client certificates.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Makes the nodes refuse every certificate that has been issued for this name. Returns false if
/// they cannot, because one of them runs an earlier release. Fails if they accept no change.
async<bool> withdraw_name(const rooms& in, const cluster_nodes& nodes, const std::string& name);

/// Returns the ids of the keys of removed coordinators, oldest first.
std::vector<std::string> withdrawn_coordinator_keys(const rooms& in);
/// Makes the nodes of every trust authority refuse those keys. Fails if one of them does not yet.
async<> send_withdrawn_keys(const rooms& in);

/// Returns the undated successor of a client certificate. Fails if no node issues one.
async<crypto::certificate> ask_for_successor(const rooms& in, crypto::certificate dated);

} // namespace custos::coordinator
