#pragma once
// Combines what an image accepts in PCR 7: any signers with any dbx and any SbatLevel, each of them
// with the updates that the image allows (docs/reference/appraisal.md). Pure.

#include "actors/attestation/boot/firmware.hpp"

namespace custos::attestation {

/// Returns whether the boot enforces signatures, and its PCR 7 is a combination of accepted parts.
/// It may return false for the golden hosts' own state, which the image's policy accepts.
bool parts_accept_secure_boot(const base_image& image, const banked_boot& boot);

/// Returns whether the boot enforces signatures, and differs from a state that is known only by its
/// value in nothing but allowed updates and accepted revocation lists.
bool continues_secure_boot(const base_image& image, const banked_boot& boot, byte_view value);

} // namespace custos::attestation
