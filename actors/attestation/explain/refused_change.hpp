#pragma once
// Finds what an approval of a refused boot would accept, and what is new about it. Pure.

#include "actors/attestation/boot/image_index.hpp"
#include "messages/host_verdict.hpp"

namespace custos::attestation {

/// A node's memory of a host's last accepted boot. It is only used for descriptions.
struct last_accepted {
  std::optional<std::string> ids; ///< The approvals that it needed, or nullopt if it is unknown.
  std::string firmware;
};

/// Returns what the record has of the host's last acceptance.
last_accepted last_accepted_in(const std::optional<host_record>& record);

struct needed_approval {
  accepted_boot boot;         ///< Its `change` describes what is new (change_text.hpp).
  std::string whole_digest;   ///< The change digest that a host without approvals would have.
  std::uint32_t approved = 0; ///< The PCRs of `boot` for which the host has other approvals.
  boot_change facts = {};     ///< The facts of `boot.change`.
};

/// Returns the approval for the image from which the boot differs in the fewest PCRs. Returns
/// nullopt if no image is near, or if one has withdrawn the boot's firmware.
std::optional<needed_approval> nearest_to_accept(const image_index& images,
                                                 const boot_evidence& boot,
                                                 std::span<const accepted_boot> approvals = {},
                                                 const last_accepted& last = {});

} // namespace custos::attestation
