#pragma once
// Turns the events of PCR 7 into the items of facts. Pure.

#include "actors/attestation/explain/boot_parts.hpp"
#include "messages/boot_facts.hpp"

namespace custos::attestation {

/// Completes the item of an event of PCR 7, and returns the kind of fact that it belongs to.
std::string_view read_secure_boot_item(const boot_event& e, fact_item& item);

/// Returns the label of a fact that consists of such items.
std::string secure_boot_label(const boot_fact& fact);

} // namespace custos::attestation
