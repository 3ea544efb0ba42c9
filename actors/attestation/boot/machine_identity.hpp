#pragma once
// Finds the measurements in which the firmware of a virtual machine records which machine it is
// (docs/reference/appraisal.md). Machines of one template differ in them. Pure.

#include "adapters/eventlog/eventlog.hpp"

#include <optional>

namespace custos::attestation {

/// Hyper-V and Azure measure the machine's UUID into this PCR.
inline constexpr std::uint32_t machine_uuid_pcr = 6;

/// Returns the value that PCR 6 would have if the machine's UUID were all zeros. Returns nullopt
/// unless its first measurement is provably a UUID, and its log leads to `quoted`.
std::optional<bytes> value_without_machine_uuid(const eventlog::parsed_log& log,
                                                crypto::hash_alg bank, byte_view quoted);

/// Returns the event of PCR 1 in which OVMF has measured QEMU's VM generation ID, or null.
const eventlog::event* generation_id_event(const eventlog::parsed_log& log, crypto::hash_alg bank);

} // namespace custos::attestation
