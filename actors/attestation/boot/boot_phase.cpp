#include "actors/attestation/boot/boot_phase.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

bool has_only_entered(const quoted_bank& bank) {
  if ((bank.mask & (1U << phase_pcr)) == 0)
    return false;
  const auto value = bank.values[phase_pcr];
  if (std::ranges::all_of(value, [](std::uint8_t octet) { return octet == 0; }))
    return false; // as on most hosts: no digest is needed to tell
  const auto word = crypto::digest(bank.alg, {as_bytes(enter_initramfs_word)});
  return crypto::equal(value, crypto::digest(bank.alg, {bytes(word.size()), word}));
}

} // namespace

bool is_in_initramfs(std::span<const quoted_bank> banks) {
  return !banks.empty() && std::ranges::all_of(banks, has_only_entered);
}

} // namespace custos::attestation
