#pragma once
// Finds the withdrawn settings, signers and revocation lists in a boot. A host chooses the types
// and the data in its log, so these checks use digests wherever they can. Pure.

#include "actors/attestation/boot/firmware.hpp"

namespace custos::attestation {

/// Returns whether the boot has this part, which the image has withdrawn.
bool refuses_boot(const image_part& withdrawn, const base_image& image, const banked_boot& boot);

/// Returns a withdrawn part that the boot has, or null if there is none.
const image_part* withdrawn_part_of(const base_image& image, const banked_boot& boot);

/// Returns a withdrawn part that the image's golden hosts have in the PCR, or null if there is
/// none.
const image_part* withdrawn_golden_part(const base_image& image, std::uint32_t pcr);

/// Returns whether these measurements of PCR 7 are those of signers that the image has withdrawn.
bool has_withdrawn_signers(const base_image& image, std::span<const byte_view> digests);

/// Returns whether the log of PCR 7 must hold despite an approval of its value, because a false one
/// could hide a withdrawn part.
bool needs_log_of_secure_boot(const base_image& image, const banked_boot& boot);

/// Returns the kinds of the image's withdrawn parts that only a log of these PCRs can show.
std::vector<std::string> withdrawn_kinds_in(const base_image& image, std::uint32_t pcrs);

/// Returns the PCRs of a host's approval, without PCR 1 if the image has withdrawn its settings.
std::uint32_t pcrs_still_approved(const accepted_boot& approval, const base_image& image);

} // namespace custos::attestation
