#pragma once
// Decides whether two hosts differ from an image in the same way (docs/hosts/boots.md). Pure.

#include "actors/attestation/boot/image_index.hpp"
#include "messages/config.hpp"

#include <string>

namespace custos::attestation {

/// Returns a digest, in hex, of the image's name and of the measurements in every PCR that
/// `accepted` names. It leaves out what each host has of its own, unless that is the same as in the
/// image: the partition table, UUIDs in GRUB's commands, menu definitions and, if Secure Boot has
/// measured the kernel into PCR 4, the initrd and GRUB's configuration files. A PCR whose log does
/// not lead to the quoted value counts with that value. `quoted` is the image's bank in `boot`.
std::string change_digest(const base_image& image, const accepted_boot& accepted,
                          const boot_evidence& boot, const quoted_bank& quoted);

/// Returns such a digest of PCRs 8 and 9 in which nothing counts as the image's, so that a host can
/// be compared with the golden host.
std::string software_digest(base_image image, const boot_evidence& boot, const quoted_bank& quoted);

} // namespace custos::attestation
