#pragma once
// Answers, page by page, which hosts a change would affect and which hosts the gate refuses now.

#include "actors/attestation/tpms/trust_index.hpp"
#include "actors/gateway/node_api.hpp"

namespace custos::gateway {

/// Serves POST /keys/v1/admin/impact. `trust` must outlive the call.
async<http::response> preview_changes(const node_ports& ports, const routed_request& r,
                                      const attestation::trust_source& trust);
/// Serves GET /keys/v1/admin/lockouts. `trust` must outlive the call.
async<http::response> list_lockouts(const node_ports& ports, const routed_request& r,
                                    const attestation::trust_source& trust);

} // namespace custos::gateway
