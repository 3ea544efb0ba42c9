#pragma once
// The PCRs in which systemd-stub measures what it adds to a unified kernel image.

#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::attestation {

/// System extensions from the ESP, which add programs to the initramfs.
inline constexpr std::uint32_t extensions_pcr = 13;
/// Most boots leave these empty, and an image of such a boot requires that they stay empty.
inline constexpr std::uint32_t stub_pcrs = 1U << outside_arguments_pcr | 1U << extensions_pcr;

} // namespace custos::attestation
