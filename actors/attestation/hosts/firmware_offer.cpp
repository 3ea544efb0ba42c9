#include "actors/attestation/hosts/firmware_offer.hpp"

#include "actors/attestation/boot/approved_parts.hpp"
#include "actors/attestation/boot/parts_of_boot.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "messages/boot_ids.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::attestation {
namespace {

/// Returns the values that the boot would need if the image had withdrawn no part.
std::optional<accepted_boot> to_accept_again(base_image image, const boot_evidence& boot) {
  image.withdrawn_parts.clear();
  return to_accept(image, boot);
}

/// Adds the boot's parts, and every withdrawn one that refuses it. A part that the image has only
/// from golden hosts stays inherited, so that sharing it does not make it outlast their version.
void offer_parts(protocol::firmware_offer& out, const base_image& image, const banked_boot& boot) {
  auto parts = parts_of_boot(image, boot);
  for (const auto& one : image.withdrawn_parts)
    if (refuses_boot(one, image, boot) && std::ranges::count(parts, one.id, &image_part::id) == 0)
      parts.push_back(one);
  const auto accepted = accepted_parts(image);
  const auto golden = golden_parts(image);
  for (auto& part : parts) {
    const auto is_it = [&part](const image_part& one) { return one.id == part.id; };
    const bool is_new = std::ranges::none_of(accepted, is_it);
    part.inherited = is_new ? std::ranges::any_of(golden, is_it)
                            : std::ranges::all_of(accepted, [&](const image_part& one) {
                                return one.inherited || !is_it(one);
                              });
    out.parts.emplace_back(json_of(part));
    if (is_new)
      out.new_parts.push_back(part.id);
  }
}

} // namespace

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
  const auto values = image ? to_accept_again(*image, boot) : std::nullopt;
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
  offer_parts(out, *image, *banked);
  if (needed) {
    out.change = needed->boot.change;
    // What was approved for this host alone is not in the change, and must not be shared unseen.
    out.is_for_all =
        has_parts(*image) && (added & fallback_pcrs) != 0 && (added & needed->approved) == 0;
  }
  return out;
}

} // namespace custos::attestation
