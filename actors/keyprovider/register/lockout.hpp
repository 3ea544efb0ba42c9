#pragma once
// Decides whether a host can still open the keys that the register has of it. Pure.

#include "actors/keyprovider/gate/impact.hpp"
#include "actors/keyprovider/register/register_table.hpp"
#include "messages/protocol/held_key.hpp"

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

/// Returns the sorted providers of those keys that the host reports and the gate would refuse. It
/// leaves out keys whose provider or native primary key is missing, because another cluster may
/// have them. The result is empty for a host that is not in good standing.
std::vector<std::string> locked_held_keys(const host_record& record,
                                          const attestation::tpm_finding* tpm,
                                          std::span<const protocol::held_key> keys,
                                          const indexed_config& current);

/// Returns the refusals that still hold at the Unix time `now`, by provider and reason. If `host`
/// is not empty, it returns only that host's.
///
/// A refusal ends when the key is used again on any node, its primary key is back, an administrator
/// forgets a key of the host or shuts the host out, or after refusal_life_ms.
std::vector<protocol::key_refusals> open_refusals(const register_table& table,
                                                  const config_snapshot& config, std::int64_t now,
                                                  std::string_view host = {});

/// Returns one finding for each provider that was deleted, or has lost a native primary key, while
/// the register has keys that need it.
std::vector<protocol::unmatched_name> missing_primary_keys(const primary_key_counts& counts,
                                                           const config_snapshot& config);

/// Returns one finding for each provider whose rotation has not reached all registered keys.
std::vector<protocol::unmatched_name> unfinished_rotations(const primary_key_counts& counts,
                                                           const config_snapshot& config);

} // namespace custos::keyprovider
