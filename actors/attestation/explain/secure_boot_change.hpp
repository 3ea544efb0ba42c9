#pragma once
// What differs in PCR 7, in words. Pure.

#include "actors/attestation/explain/boot_parts.hpp"

#include <span>
#include <vector>

namespace custos::attestation {

/// State and databases, the most important first: "Secure Boot off", "db: +Microsoft UEFI CA 2023".
/// `gone`, `come`: events that only one of the boots has.
std::vector<change_phrase> secure_boot_changes(std::span<const boot_event* const> gone,
                                               std::span<const boot_event* const> come);
/// Who vouched for what was started, and shim's settings: "signed by Debian Secure Boot CA".
std::vector<change_phrase> authority_changes(std::span<const boot_event* const> come);

} // namespace custos::attestation
