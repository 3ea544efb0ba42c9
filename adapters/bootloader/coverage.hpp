#pragma once
// Whether a set of measurements covers the kernel, its arguments and the initrd. Pure.

#include "messages/next_boot.hpp"

#include <span>

namespace custos::bootloader {

struct boot_coverage {
  bool is_uefi = false; ///< UEFI firmware has measured a program.
  bool kernel = false;
  bool arguments = false;
  bool initrd = false;

  [[nodiscard]] bool is_complete() const { return kernel && arguments && initrd; }
  /// Returns a phrase such as "the kernel's arguments or the initrd".
  [[nodiscard]] std::string missing() const;
};

/// Returns whether coverage_of() reads the events of this PCR.
bool shows_software(std::uint32_t pcr);

/// Returns what the measurements of a trusted machine cover. It reads their PCRs, types and texts.
boot_coverage coverage_of(std::span<const predicted_event> events);

} // namespace custos::bootloader
