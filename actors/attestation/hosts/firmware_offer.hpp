#pragma once
// Takes a host's firmware from its verified evidence, so that it can be approved for an image.
// Pure.

#include "actors/attestation/boot/boot_judgement.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::attestation {

/// Returns the firmware for the image that accepts the host, or else for the nearest one. Returns
/// nullopt if there is none, or if the host is refused for something other than its boot.
std::optional<protocol::firmware_offer> offer_firmware(const result<boot_judgement>& judged,
                                                       const boot_evidence& boot,
                                                       const image_index& images,
                                                       std::span<const accepted_boot> approvals,
                                                       const last_accepted& last);

} // namespace custos::attestation
