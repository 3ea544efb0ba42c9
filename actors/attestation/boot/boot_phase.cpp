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

std::vector<bytes> unmarked_initrds_of(const eventlog::parsed_log& log, crypto::hash_alg bank,
                                       byte_view phase_value) {
  const bytes untouched(crypto::digest_size(bank));
  const auto word = crypto::digest(bank, {as_bytes(unmarked_system_word)});
  if (!crypto::equal(phase_value, untouched) &&
      !crypto::equal(phase_value, crypto::digest(bank, {untouched, word})))
    return {};
  // Only the last one counts, because an initrd with microcode is shared with later boots.
  const auto events = events_of(log, bank);
  const auto parts = parts_of(events);
  for (auto i = events.size(); i-- > 0;)
    if (parts[i] == boot_part::initrd)
      return {events[i].digest};
  return {};
}

bool has_initrd_among(const std::vector<bytes>& initrds, const eventlog::parsed_log& log,
                      crypto::hash_alg bank) {
  return !initrds.empty() && std::ranges::any_of(events_of(log, bank), [&](const boot_event& e) {
    return std::ranges::find(initrds, e.digest) != initrds.end();
  });
}

} // namespace custos::attestation
