#pragma once
// Decides whether a host can still open the keys that the register has of it. Pure.

#include "actors/keyprovider/gate/impact.hpp"
#include "actors/keyprovider/register/register_table.hpp"

#include <span>

namespace custos::keyprovider {

/// Returns the sorted providers of those entries that the gate would refuse to open for the host.
///
/// The result is empty for a host that is refused or in quarantine, because its state shows that.
/// Keys that an administrator has revoked or forgotten do not count. A key whose provider or native
/// primary key was deleted does.
std::vector<std::string> locked_providers(const host_record& record,
                                          const attestation::tpm_finding* tpm,
                                          std::span<const register_entry* const> entries,
                                          const indexed_config& current);

/// Returns one finding for each provider that was deleted, or has lost a native primary key, while
/// the register has keys that need it.
std::vector<protocol::unmatched_name> missing_primary_keys(const primary_key_counts& counts,
                                                           const config_snapshot& config);

/// Returns one finding for each provider whose rotation has not reached all registered keys.
std::vector<protocol::unmatched_name> unfinished_rotations(const primary_key_counts& counts,
                                                           const config_snapshot& config);

} // namespace custos::keyprovider
