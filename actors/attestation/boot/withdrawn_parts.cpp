#include "actors/attestation/boot/withdrawn_parts.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/shared_settings.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::attestation {
namespace {

/// Compares digests only. An expected event without one stands for any measurement.
bool are_measurements_of(std::span<const byte_view> digests, std::span<const image_event> expected,
                         bool any_order) {
  const auto is_it = [](byte_view digest, const image_event& x) {
    return std::ranges::equal(digest, x.digest);
  };
  if (!any_order)
    return std::ranges::equal(digests, expected, [&](byte_view digest, const image_event& x) {
      return x.digest.empty() || is_it(digest, x);
    });
  const auto others = std::ranges::count_if(digests, [&](byte_view digest) {
    return std::ranges::none_of(expected, [&](const image_event& x) { return is_it(digest, x); });
  });
  return !digests.empty() && others <= std::ranges::count(expected, bytes(), &image_event::digest);
}

bool has_measurements(const banked_boot& boot, std::uint32_t pcr,
                      std::span<const image_event> expected, bool any_order) {
  std::vector<byte_view> digests;
  for (const auto& e : boot.log.events)
    if (eventlog::is_judged(e, pcr))
      digests.push_back(boot.log.digest(e, boot.quoted.alg));
  return are_measurements_of(digests, expected, any_order);
}

/// Returns whether the boot shows the part. It remembers the digests of settings for further parts.
class part_finder {
public:
  part_finder(const base_image& image, const banked_boot& boot) : image_(image), boot_(boot) {}

  bool shows(const image_part& part) {
    const auto pcr = pcr_of(part.kind);
    switch (part.kind) {
    case part_kind::settings:
    case part_kind::disk_settings:
      return boot_.has_value(pcr, part.digest) || part.digest == shared_digest(pcr) ||
             part.digest == earlier_settings_digest(image_, boot_.log, boot_.quoted.alg, pcr);
    case part_kind::secure_boot_state:
      return boot_.has_value(pcr, part.digest);
    case part_kind::signers:
      return has_measurements(boot_, pcr, part.events, part.any_order);
    case part_kind::dbx:
    case part_kind::sbat_level:
      return std::ranges::any_of(boot_.log.events, [&](const eventlog::event& e) {
        return eventlog::is_judged(e, pcr) &&
               std::ranges::equal(boot_.log.digest(e, boot_.quoted.alg), part.digest);
      });
    case part_kind::certificate:
    case part_kind::dbx_updates:
      break; // Their withdrawal only ends a permission.
    }
    return false;
  }

private:
  const bytes& shared_digest(std::uint32_t pcr) {
    auto& known = pcr == settings_pcr ? of_settings_ : of_disks_;
    if (known.empty())
      known = shared_settings_digest(image_, boot_.log, boot_.quoted.alg, pcr);
    return known;
  }

  const base_image& image_;
  const banked_boot& boot_;
  bytes of_settings_, of_disks_;
};

/// A log can disguise a golden host's settings, while the image's own events still accept them.
bool passes_only_by_policy(const base_image& image, const banked_boot& boot, std::uint32_t pcr) {
  const auto* const policy = judged_policy(image, pcr);
  return policy != nullptr && is_by_events(*policy) && boot.replays(pcr) &&
         has_measurements(boot, pcr, policy->events, policy->form == pcr_form::set) &&
         !has(pcrs_accepted_by_firmware(image, boot, ~(1U << pcr)), pcr);
}

} // namespace

bool refuses_boot(const image_part& withdrawn, const base_image& image, const banked_boot& boot) {
  const auto pcr = pcr_of(withdrawn.kind);
  return part_finder(image, boot).shows(withdrawn) ||
         (withdrawn_golden_part(image, pcr) == &withdrawn &&
          passes_only_by_policy(image, boot, pcr));
}

const image_part* withdrawn_part_of(const base_image& image, const banked_boot& boot) {
  if (image.withdrawn_parts.empty())
    return nullptr;
  part_finder finder(image, boot);
  for (const auto& one : image.withdrawn_parts)
    if (finder.shows(one))
      return &one;
  for (const auto pcr : {settings_pcr, boot_manager_pcr, secure_boot_pcr})
    if (const auto* const golden = withdrawn_golden_part(image, pcr);
        golden != nullptr && passes_only_by_policy(image, boot, pcr))
      return golden;
  return nullptr;
}

const image_part* withdrawn_golden_part(const base_image& image, std::uint32_t pcr) {
  const auto& all = image.withdrawn_parts;
  if (std::ranges::none_of(all, [pcr](const image_part& one) { return pcr_of(one.kind) == pcr; }))
    return nullptr;
  const auto golden = golden_parts(image, pcr);
  const auto found = std::ranges::find_first_of(all, golden, {}, &image_part::id, &image_part::id);
  return found == all.end() ? nullptr : &*found;
}

bool has_withdrawn_signers(const base_image& image, std::span<const byte_view> digests) {
  return std::ranges::any_of(image.withdrawn_parts, [digests](const image_part& one) {
    return one.kind == part_kind::signers &&
           are_measurements_of(digests, one.events, one.any_order);
  });
}

bool needs_log_of_secure_boot(const base_image& image, const banked_boot& boot) {
  const auto is_shown_by_log = [](const image_part& one) {
    return one.kind == part_kind::signers || one.kind == part_kind::dbx ||
           one.kind == part_kind::sbat_level;
  };
  return std::ranges::any_of(image.withdrawn_parts, is_shown_by_log) && boot.log.measures() &&
         has(pcrs_by_events(image), secure_boot_pcr);
}

std::vector<std::string> withdrawn_kinds_in(const base_image& image, std::uint32_t pcrs) {
  std::vector<std::string> out;
  for (const auto& one : image.withdrawn_parts)
    if (has(pcrs, pcr_of(one.kind)) && one.kind != part_kind::secure_boot_state &&
        !is_approved_in_advance(one.kind) && std::ranges::count(out, kind_name(one.kind)) == 0)
      out.emplace_back(kind_name(one.kind));
  return out;
}

std::uint32_t pcrs_still_approved(const accepted_boot& approval, const base_image& image) {
  const bool is_lost = is_withdrawn(image, part_kind::settings, approval.settings);
  return pcrs_of(approval) & ~(is_lost ? 1U << settings_pcr : 0U);
}

} // namespace custos::attestation
