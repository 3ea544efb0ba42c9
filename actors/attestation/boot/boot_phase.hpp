#pragma once
// Whether a host attests from its initramfs (docs/decisions/0040). The initramfs extends a PCR by
// one word before it attests, and by another before anybody can type or anything of the disk runs.
// No program can bring the PCR back. Pure.

#include "actors/attestation/boot/image_match.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "messages/protocol/attestation/phase_words.hpp"

#include <cstdint>
#include <span>

namespace custos::attestation {

/// Nodes that have not seen the system attest take such a token for no longer than this.
inline constexpr std::int64_t initramfs_token_life_s = 300;

/// In every bank of the quote the PCR has the first word and nothing else. `banks` are authentic,
/// and have the one that the image judges.
bool is_in_initramfs(std::span<const quoted_bank> banks);

/// Returns the digest of a boot's initrd if `phase_value`, its PCR 15, shows that the initrd has
/// marked nothing. After such a boot, root could pose as the initramfs. Otherwise the list is
/// empty.
std::vector<bytes> unmarked_initrds_of(const eventlog::parsed_log& log, crypto::hash_alg bank,
                                       byte_view phase_value);

/// Returns whether the boot has measured one of these initrds.
bool has_initrd_among(const std::vector<bytes>& initrds, const eventlog::parsed_log& log,
                      crypto::hash_alg bank);

} // namespace custos::attestation
