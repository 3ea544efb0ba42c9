#pragma once
// Brings the CA of a rekey into the inventory, and from there to the hosts.

#include "actors/coordinator/rooms.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::coordinator {

/// Returns the state of the latest rekey from one of the nodes.
async<protocol::rekey_state> read_rekey_state(const cluster_nodes& nodes);

/// Returns the certificates that signed audit logs earlier, in PEM. After a rekey this needs a
/// node, and fails if none answers.
async<std::string> former_audit_signers(const rooms& in);

/// Replaces the former CA in the services and nodes of the inventory, once the cluster uses its new
/// primary keys. It calls no node unless that is due, and can be repeated after a failure.
async<> adopt_new_authority(const rooms& in);

} // namespace custos::coordinator
