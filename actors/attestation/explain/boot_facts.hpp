#pragma once
// Derives the facts of a boot (messages/boot_facts.hpp) from its measurements. Pure.

#include "actors/attestation/boot/image_index.hpp"
#include "actors/attestation/explain/boot_parts.hpp"
#include "messages/boot_facts.hpp"

#include <span>

namespace custos::attestation {

/// Returns the facts of any list of measurements, such as an image's, with one item for each. They
/// only serve a comparison, and have neither digests nor an id.
boot_facts facts_of_events(std::span<const boot_event> events);

/// Returns the facts that a node keeps of a boot. Events count only if they lead to the quoted
/// value of their PCR. `image` chooses the bank and may be null. The size of the result is bounded,
/// whatever the log has. Returns null if no bank was both quoted and replayed.
facts_ptr facts_of_boot(const boot_evidence& boot, const base_image* image);

} // namespace custos::attestation
