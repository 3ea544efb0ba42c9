#pragma once
// Separates what equal machines share in PCRs 1 and 5 from what each has of its own: boot options,
// SMBIOS, a VM generation ID and the partition table (docs/reference/appraisal.md). Pure.

#include "adapters/eventlog/eventlog.hpp"
#include "messages/config.hpp"

namespace custos::attestation {

/// Returns a digest of the measurements in PCR 1 or 5, in which the host's own count only with
/// their position. Boot options count in full unless the image checks the kernel's arguments
/// elsewhere. The caller must check that the log leads to the quoted value.
bytes shared_settings_digest(const base_image& image, const eventlog::parsed_log& log,
                             crypto::hash_alg bank, std::uint32_t pcr);

/// Returns the digest that earlier releases have stored for these settings, if it differs. It
/// includes the VM generation ID.
std::optional<bytes> earlier_settings_digest(const base_image& image,
                                             const eventlog::parsed_log& log, crypto::hash_alg bank,
                                             std::uint32_t pcr);

} // namespace custos::attestation
