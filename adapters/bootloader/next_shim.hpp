#pragma once
// Whether a new shim leaves PCR 7 as it is. The prediction of a boot does not cover that PCR.

#include "adapters/bootloader/prediction.hpp"

#include <optional>

namespace custos::bootloader {

enum class shim_effect : std::uint8_t {
  none,
  newer_level,    ///< It brings a newer SbatLevel, which it applies by itself.
  optional_level, ///< It applies a newer SbatLevel if the machine's SBAT policy is "latest".
  other_signer,   ///< It lacks a certificate that has verified a program of the logged boot.
  no_level,       ///< It takes the place of a shim that has logged an SbatLevel, and has none.
};

/// Returns how this program would change PCR 7 of the logged boot. A program without shim's section
/// .sbatlevel changes nothing, unless it `is_first` in the boot. Fails if the file is no UEFI
/// program.
result<shim_effect> effect_of_shim(byte_view program, const eventlog::parsed_log& log,
                                   bool has_sbat_policy, bool is_first = false);

/// Returns the first effect of the programs on the ESP that the next boot has and the logged one
/// did not. Fails if such a program cannot be read.
result<shim_effect> effect_of_new_shim(const predicted_boot& next, const eventlog::parsed_log& log,
                                       const boot_files& files);

} // namespace custos::bootloader
