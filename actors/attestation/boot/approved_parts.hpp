#pragma once
// Combines a host's approvals: the firmware from one, a card or the settings from another, and the
// software from a third (docs/reference/appraisal.md). Pure.

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/firmware.hpp"

namespace custos::attestation {

struct combined_outcome {
  image_outcome outcome; ///< It has no image if no combination accepts the boot.
  std::string ids;       ///< The approvals that were needed (messages/boot_ids.hpp).
};

/// Matches the boot against combinations of the approvals that belong to images with parts. An
/// approval of another image only follows the updates that this allows.
combined_outcome match_approved_parts(std::span<const accepted_boot> approvals,
                                      const boot_evidence& boot, const image_index& images,
                                      const demand_check& also);

/// Returns those PCRs of `needed`, a result of to_accept(), for which the host already has
/// approvals.
std::uint32_t approved_pcrs(const accepted_boot& needed, std::span<const accepted_boot> approvals,
                            const boot_evidence& boot, const image_index& images);

} // namespace custos::attestation
