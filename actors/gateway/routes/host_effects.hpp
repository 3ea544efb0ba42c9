#pragma once
// Answers, page by page, which hosts a change would affect and which hosts the gate refuses now.

#include "actors/attestation/tpms/trust_index.hpp"
#include "actors/gateway/node_api.hpp"
#include "messages/protocol/impact/impact.hpp"

namespace custos::gateway {

/// Serves POST /keys/v1/admin/impact. `trust` must outlive the call.
async<http::response> preview_changes(const node_ports& ports, const routed_request& r,
                                      const attestation::trust_source& trust);
/// Serves GET /keys/v1/admin/lockouts. `trust` must outlive the call.
async<http::response> list_lockouts(const node_ports& ports, const routed_request& r,
                                    const attestation::trust_source& trust);

/// The reasons why a host cannot open its keys of one provider.
struct own_key_problems {
  bool is_locked_out = false; ///< The rules do not let it open a key that the register lists.
  std::optional<protocol::key_refusals> refusal;
};
/// Returns those problems as this node knows them. Fails if the register is too busy.
async<own_key_problems> key_problems_of(const node_ports& ports, const host_record& host,
                                        const std::string& provider,
                                        const attestation::trust_source& trust);

} // namespace custos::gateway
