#pragma once
// PCRs by number, and as bits of a mask.

#include <bit>
#include <cstdint>

namespace custos::attestation {

/// What boot loaders and kernels measure: programs, GRUB's commands and the kernel's command line,
/// files, the sections of a unified kernel image.
inline constexpr std::uint32_t programs_pcr = 4;
inline constexpr std::uint32_t commands_pcr = 8;
inline constexpr std::uint32_t files_pcr = 9;
inline constexpr std::uint32_t sections_pcr = 11;
/// A boot rule judges these three PCRs together.
inline constexpr std::uint32_t loader_pcrs =
    1U << programs_pcr | 1U << commands_pcr | 1U << files_pcr;
/// systemd-boot and systemd-stub measure arguments from outside a unified kernel image here.
inline constexpr std::uint32_t outside_arguments_pcr = 12;
/// The firmware's settings, the boot options and SMBIOS.
inline constexpr std::uint32_t settings_pcr = 1;
/// PCRs 0, 2, 3 and 6 show the code of the firmware and of the cards.
inline constexpr std::uint32_t firmware_code_pcrs = 0b0100'1101;
/// A value can stand in for a false log of these. In any other PCR, that would hide the software.
inline constexpr std::uint32_t fallback_pcrs = firmware_code_pcrs | 1U << settings_pcr;
inline constexpr std::uint32_t secure_boot_pcr = 7;
/// Shim measures its lists of keys here.
inline constexpr std::uint32_t shim_pcr = 14;
/// Boot manager and partition table (TCG PC Client Platform Firmware Profile 1.06, 3.3.4.6).
inline constexpr std::uint32_t boot_manager_pcr = 5;

constexpr bool has(std::uint32_t mask, std::uint32_t pcr) {
  return (mask >> pcr & 1U) != 0;
}

/// The PCRs of a mask, 0 to 23, in their order: `for (const auto pcr : pcrs_in(mask))`.
class pcrs_in {
public:
  struct iterator {
    std::uint32_t left = 0;
    std::uint32_t operator*() const { return static_cast<std::uint32_t>(std::countr_zero(left)); }
    void operator++() { left &= left - 1; }
    bool operator==(const iterator&) const = default;
  };
  explicit pcrs_in(std::uint32_t mask) : mask_(mask & 0xFFFFFF) {}
  [[nodiscard]] iterator begin() const { return {mask_}; }
  [[nodiscard]] static iterator end() { return {}; }

private:
  std::uint32_t mask_;
};

} // namespace custos::attestation
