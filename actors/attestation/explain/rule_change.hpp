#pragma once
// Describes changes where only a boot rule is known of both boots. Pure.

#include "actors/attestation/explain/boot_parts.hpp"
#include "messages/boot_rule.hpp"

namespace custos::attestation {

/// Returns how the first entry of `next` differs from the running boot, with a digest
/// (change_text.hpp). If `verifies_signatures` is set, the digest leaves out the host's own files.
described_change next_boot_change(const std::string& image, const boot_rule& running,
                                  const boot_rule& next, bool verifies_signatures);

} // namespace custos::attestation
