#pragma once
// Finds out from the configuration who a machine is, and whether it is shut out.

#include "messages/config.hpp"
#include "messages/error.hpp"

namespace custos {

/// From this version on, a cluster has quarantines as objects, and takes batches of writes.
inline constexpr std::uint32_t cluster_version_identities = 12;
/// From this version on, images list firmware, and announced boots can wait for approval.
inline constexpr std::uint32_t cluster_version_boot_parts = 13;
/// From this version on, boots can be rejected, and quarantines have a reason.
inline constexpr std::uint32_t cluster_version_boot_facts = 14;
/// From here on, a host's return to a snapshot can be approved.
inline constexpr std::uint32_t cluster_version_rollbacks = 17;
inline constexpr std::size_t tpm_keys_max = 8;
inline constexpr std::size_t quarantined_keys_max = 256;
inline constexpr std::size_t former_names_max = 16;

/// This replaces the last host of an access rule, because an empty list would admit every host.
inline constexpr const char* removed_host_name = "removed-host";

/// Fails if a new host's name would read as an option, or as one of Custos's own actors.
result<void> check_new_host_name(std::string_view name, const std::string& field);

/// Returns the digests of all endorsement keys of a host, beginning with the one that it uses.
std::vector<bytes> keys_of(const host_binding& binding);

/// Returns whether the host is bound to the TPM with this endorsement key. An empty digest counts,
/// because the records of earlier releases have none.
bool has_tpm(const config_snapshot& config, std::string_view host, byte_view ek_spki_sha256);

/// Returns the host that has this endorsement key, or null.
const host_binding* host_with_key(const config_snapshot& config, byte_view ek_spki_sha256);

/// Returns the quarantine that covers this name or this endorsement key, or null.
const host_quarantine* quarantine_of(const config_snapshot& config, std::string_view host,
                                     byte_view ek_spki_sha256);

/// Returns the current name of a TPM that still uses a former name, and otherwise `claimed`.
std::string_view current_name(const config_snapshot& config, std::string_view claimed,
                              byte_view ek_spki_sha256);

enum class host_exclusion : std::uint8_t { none, quarantined, removed };

/// Returns why the host of this name gets no keys, whatever it has booted.
host_exclusion exclusion_of(const config_snapshot& config, std::string_view host);

/// Returns the name under which an endorsement key is listed if a join token has vouched for it.
inline std::string vouched_key_name(std::string_view digest_in_hex) {
  return std::string("token-").append(digest_in_hex);
}

} // namespace custos
