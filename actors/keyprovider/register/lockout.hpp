#pragma once
// Decides whether a host can still open the keys that the register has of it. Pure.

#include "actors/keyprovider/gate/impact.hpp"
#include "actors/protocol/key_register/register_entry.hpp"

#include <span>

namespace custos::keyprovider {

/// Returns the sorted providers of those entries that the gate would refuse to open for the host.
///
/// The result is empty for a host that is refused or in quarantine, because its state shows that.
/// Keys that an administrator has revoked, forgotten or deleted with their
/// provider do not count.
std::vector<std::string> locked_providers(const host_record& host,
                                          const attestation::tpm_finding* tpm,
                                          std::span<const register_entry* const> entries,
                                          const indexed_config& current);

} // namespace custos::keyprovider
