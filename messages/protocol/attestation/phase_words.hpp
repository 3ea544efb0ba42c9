#pragma once
// The initramfs extends a PCR with these words, and the verifier looks for them in the quote.

#include <cstdint>
#include <string_view>

namespace custos::attestation {

/// The operating system's own, which firmware and boot loaders leave at zero (UAPI Group, Linux TPM
/// PCR Registry). The digest of each word is of its octets, in the algorithm of each bank.
inline constexpr std::uint32_t phase_pcr = 15;
inline constexpr std::string_view enter_initramfs_word = "custos:enter-initramfs";
inline constexpr std::string_view leave_initramfs_word = "custos:leave-initramfs";
/// The agent of a host with a bound root disk uses this word if the initramfs has used none.
inline constexpr std::string_view unmarked_system_word = "custos:unmarked-system";

} // namespace custos::attestation
