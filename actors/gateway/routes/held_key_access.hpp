#pragma once
// Judges the keys that hosts report, which the register may lack after a restore.

#include "actors/attestation/tpms/trust_index.hpp"
#include "actors/gateway/node_api.hpp"
#include "messages/protocol/held_key.hpp"

namespace custos::gateway {

/// Serves POST /keys/v1/admin/held-keys. `trust` must outlive the call.
async<http::response> list_locked_holders(const node_ports& ports, const routed_request& r,
                                          const attestation::trust_source& trust);

/// Returns the keys in the body of a request about one host. An empty body has none. Fails if the
/// body is no JSON object.
result<std::vector<protocol::held_key>> held_keys_in(std::string_view body);

} // namespace custos::gateway
