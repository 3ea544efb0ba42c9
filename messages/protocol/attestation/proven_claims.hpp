#pragma once
// The claims of a token that come from the facts of its boot. Pure.

#include "messages/protocol/attestation/boot_facts.hpp"

#include <optional>

namespace custos::attestation {

/// Returns whether Secure Boot is on, or nullopt if the TPM does not prove that. `boot` may be
/// null.
inline std::optional<bool> proven_secure_boot(const boot_facts* boot) {
  const auto* const fact = boot == nullptr ? nullptr : fact_of(*boot, "secure-boot");
  if (fact == nullptr || !fact->proven || (fact->label != "on" && fact->label != "off"))
    return std::nullopt;
  return fact->label == "on";
}

} // namespace custos::attestation
