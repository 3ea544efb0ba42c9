#pragma once
// How two boots differ, in words for the person who is to approve one: "kernel 6.1.0-1 -> 6.1.0-2,
// its initrd; firmware, Secure Boot and boot loader are equal". That something is equal or not is
// told by digests; names and versions are those that the host gives. Nothing is decided here. Pure.

#include "actors/attestation/explain/boot_parts.hpp"
#include "adapters/eventlog/eventlog.hpp"
#include "messages/config.hpp"
#include "messages/next_boot.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace custos::attestation {

/// PCRs that an image judges by value, or not at all, have no events.
std::vector<boot_event> events_of(const base_image& image);
/// Valid as long as what the log looks into.
std::vector<boot_event> events_of(const eventlog::parsed_log& log, crypto::hash_alg bank);
std::vector<boot_event> events_of(const predicted_boot& boot);

/// Printable ASCII. `pcrs`: those that differ, a bit each; what `before` has of others is equal.
/// The same difference gives the same words on every host: what each has of its own, such as the
/// UUID of its disk, is not named. `unlogged` has those PCRs whose log should explain their value
/// and does not.
described_change describe_change(std::span<const boot_event> before,
                                 std::span<const boot_event> after, std::uint32_t pcrs,
                                 std::uint32_t unlogged = 0);

/// Returns only the sentence of describe_change().
std::string change_in_words(std::span<const boot_event> before, std::span<const boot_event> after,
                            std::uint32_t pcrs);

} // namespace custos::attestation
