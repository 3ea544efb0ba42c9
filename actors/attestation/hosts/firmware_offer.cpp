#include "actors/attestation/hosts/firmware_offer.hpp"

#include "actors/attestation/boot/approved_parts.hpp"
#include "actors/attestation/boot/pcrs.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "messages/boot_ids.hpp"
#include "messages/protocol/attestation/change_text.hpp"

namespace custos::attestation {

std::optional<protocol::firmware_offer> offer_firmware(const result<boot_judgement>& judged,
                                                       const boot_evidence& boot,
                                                       const image_index& images,
                                                       std::span<const accepted_boot> approvals,
                                                       const last_accepted& last) {
  if (!judged && !is_check_of_boot(judged.failure().check))
    return std::nullopt;
  const auto needed = judged ? std::nullopt : nearest_to_accept(images, boot, approvals, last);
  const auto image = judged   ? judged->image
                     : needed ? images.enforced(needed->boot.image)
                              : images.find(boot).image;
  const auto banked = image ? in_bank_of(*image, boot) : std::nullopt;
  const auto values = image ? to_accept(*image, boot) : std::nullopt;
  if (!banked || !values)
    return std::nullopt;

  const auto differing = pcrs_of(*values);
  const auto settings =
      1U << settings_pcr | 1U << boot_manager_pcr | (differing & 1U << secure_boot_pcr);
  const auto entry = firmware_of(*image, *banked, settings);
  const auto added = differing & (pcrs_of(entry.pcrs) | pcrs_of(entry.settings));
  auto accepted = events_of(*image);
  std::erase_if(accepted, [&](const boot_event& e) {
    return !has(added, e.pcr) || !banked->replays(e.pcr);
  }); // A false log hides nothing.
  const auto words = change_in_words(accepted, events_of(boot.log, banked->quoted.alg), added);
  protocol::firmware_offer out{
      image_name(*image), json_of(entry), std::string(lists_in(words).changed), {}};
  if (needed) {
    out.change = needed->boot.change;
    // What was approved for this host alone is not in the change, and must not be shared unseen.
    out.is_for_all =
        has_parts(*image) && (added & fallback_pcrs) != 0 && (added & needed->approved) == 0;
  }
  return out;
}

} // namespace custos::attestation
