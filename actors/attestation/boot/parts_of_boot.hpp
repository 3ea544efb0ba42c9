#pragma once
// Takes the settings, signers and revocation lists from a verified boot, and describes them for
// people. Pure.

#include "actors/attestation/boot/firmware.hpp"

namespace custos::attestation {

/// Returns the parts that would make the image accept this boot's PCRs 1, 5 and 7. It returns none
/// for PCR 7 unless signatures are enforced, and only its value if the log is not well formed.
std::vector<image_part> parts_of_boot(const base_image& image, const banked_boot& boot);

} // namespace custos::attestation
