#pragma once
// A node knows only the boots that it has seen. So when it refuses an older state of a TPM, it
// stores the newer one in the configuration, where other nodes and backups have it, too.

#include "actors/attestation/hosts/host_table.hpp"

namespace custos::attestation {

/// Returns the host's boots with the newest state that this node has seen. Returns nullopt if it
/// has refused no older one, if the configuration refuses that already, or if it cannot hold this.
std::optional<host_boots> with_newest_state(const config_snapshot& config, const host_table& hosts,
                                            const host_id& host);

} // namespace custos::attestation
