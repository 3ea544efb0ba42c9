#pragma once
// Parses the UEFI structures that differ between equal machines: boot options, the boot order and
// the partition table. The bytes come from a host's boot log. Pure.

#include "messages/bytes.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace custos::attestation {

/// Returns the optional data of an EFI_LOAD_OPTION (UEFI 2.10, 3.1.3), or nullopt for other bytes.
std::optional<byte_view> optional_data_of(byte_view option);

/// Returns the option numbers in a value of BootOrder (UEFI 2.10, 3.3). Returns nullopt if the
/// value is empty, has an odd size, or is ASCII text, as the actions that firmware measures are.
std::optional<std::vector<std::uint16_t>> parse_boot_order(byte_view value);

/// Returns whether the data is exactly one UEFI_GPT_DATA: a GPT header, the number of partitions
/// and their entries (TCG PC Client Platform Firmware Profile, EV_EFI_GPT_EVENT).
bool is_partition_table(byte_view data);

} // namespace custos::attestation
