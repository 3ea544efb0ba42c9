#include "actors/attestation/boot/approved_parts.hpp"

#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/secure_boot_parts.hpp"
#include "actors/attestation/boot/shared_settings.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "messages/boot_ids.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::attestation {
namespace {

constexpr std::uint32_t key_list_pcrs = 1U << secure_boot_pcr | 1U << shim_pcr;
constexpr std::uint32_t card_pcrs = 0b1100;
constexpr std::array machine_parts{firmware_code_pcrs & ~card_pcrs, card_pcrs, 1U << settings_pcr,
                                   1U << boot_manager_pcr, key_list_pcrs};
constexpr std::uint32_t machine_pcrs = fallback_pcrs | 1U << boot_manager_pcr | key_list_pcrs;

void append_values(accepted_boot& to, const accepted_boot& from, std::uint32_t pcrs) {
  std::ranges::copy_if(from.pcrs, std::back_inserter(to.pcrs),
                       [pcrs](const accepted_pcr& one) { return has(pcrs, one.pcr); });
}

bool has_part(const accepted_boot& approval, std::uint32_t part, const banked_boot& boot) {
  return (pcrs_of(approval) & part) != 0 &&
         std::ranges::all_of(approval.pcrs, [&](const accepted_pcr& one) {
           return !has(part, one.pcr) || boot.has_value(one);
         });
}

accepted_boot software_of(accepted_boot approval) {
  std::erase_if(approval.pcrs, [](const accepted_pcr& one) { return has(machine_pcrs, one.pcr); });
  approval.settings.clear();
  return approval;
}

/// Returns the software of `base` with each part of the machine that an approval accepts.
accepted_boot with_machine_parts(const accepted_boot& base,
                                 std::span<const accepted_boot> approvals,
                                 const banked_boot& boot) {
  auto out = software_of(base);
  for (const auto part : machine_parts) {
    if (has_part(base, part, boot))
      append_values(out, base, part);
    // Other software may have been accepted only because Secure Boot checked its signature.
    if (part == key_list_pcrs && !boot.verifies_signatures())
      continue;
    for (const auto& other : approvals) {
      const auto more = pcrs_of(other) & part & ~pcrs_of(out);
      if (other.image != base.image || more == 0 || !has_part(other, part, boot))
        continue;
      append_values(out, other, more);
      if (!names_boot(out.id, other.id))
        out.id.append(out.id.empty() ? "" : "+").append(other.id);
    }
  }
  return out;
}

image_outcome match_approval(const accepted_boot& approval, const banked_boot& banked,
                             const boot_evidence& boot, const image_index& images,
                             const demand_check& also) {
  auto out = image_behind(approval, boot, images, also);
  const auto holds = [&banked](const accepted_pcr& one) {
    return has(loader_pcrs, one.pcr) || banked.has_value(one);
  };
  if (out.image || !approval.rule || !std::ranges::all_of(approval.pcrs, holds))
    return out;
  return match_host_rules(std::array{&approval}, boot, images, also).outcome;
}

accepted_boot without_withdrawn(accepted_boot approval, const base_image& image) {
  const auto valid = pcrs_still_approved(approval, image);
  std::erase_if(approval.pcrs, [valid](const accepted_pcr& one) { return !has(valid, one.pcr); });
  return approval;
}

/// Gives the approval this boot's value of PCR 7, if the two differ only in what the image accepts.
void follow_secure_boot(accepted_boot& approval, const base_image& image, const banked_boot& boot) {
  for (auto& one : approval.pcrs)
    if (one.pcr == secure_boot_pcr && approval.image == image.name && !boot.has_value(one) &&
        continues_secure_boot(image, boot, one.value))
      one = boot.value_to_accept(secure_boot_pcr);
}

/// Returns the approvals. Those that approved this boot's settings get its value of PCR 1, which
/// also changes with SMBIOS and the boot options. PCR 7 follows accepted updates in the same way.
std::vector<accepted_boot> with_current_settings(std::span<const accepted_boot> approvals,
                                                 const base_image& image, const banked_boot& boot) {
  std::vector<accepted_boot> out(approvals.begin(), approvals.end());
  const auto earlier = boot.replays(settings_pcr)
                           ? earlier_settings_digest(image, boot.log, boot.quoted.alg, settings_pcr)
                           : std::nullopt;
  for (const auto& current : firmware_of(image, boot, 1U << settings_pcr).settings)
    for (auto& approval : out)
      if (approval.settings == current.value || approval.settings == earlier)
        std::ranges::replace_if(
            approval.pcrs, [](const accepted_pcr& one) { return one.pcr == settings_pcr; },
            boot.value_to_accept(settings_pcr));
  for (auto& approval : out) {
    approval = without_withdrawn(std::move(approval), image);
    follow_secure_boot(approval, image, boot);
  }
  return out;
}

accepted_boot no_approval_of(const std::string& image) {
  accepted_boot out;
  out.image = image;
  return out;
}

} // namespace

combined_outcome match_approved_parts(std::span<const accepted_boot> approvals,
                                      const boot_evidence& boot, const image_index& images,
                                      const demand_check& also) {
  for (const auto& approval : approvals) {
    const auto image = images.enforced(approval.image);
    const auto banked = image ? in_bank_of(*image, boot) : std::nullopt;
    if (!banked)
      continue;
    if (!has_parts(*image)) {
      auto updated = approval;
      follow_secure_boot(updated, *image, *banked);
      if (updated.pcrs == approval.pcrs)
        continue;
      if (auto outcome = match_approval(updated, *banked, boot, images, also); outcome.image)
        return {std::move(outcome), approval.id};
      continue;
    }
    const auto current = with_current_settings(approvals, *image, *banked);
    const auto own = without_withdrawn(approval, *image);
    for (const auto& software : {no_approval_of(approval.image), own}) {
      const auto combined = with_machine_parts(software, current, *banked);
      if (auto outcome = match_approval(combined, *banked, boot, images, also); outcome.image)
        return {std::move(outcome), combined.id};
    }
  }
  return {};
}

std::uint32_t approved_pcrs(const accepted_boot& needed, std::span<const accepted_boot> approvals,
                            const boot_evidence& boot, const image_index& images) {
  const auto image = images.enforced(needed.image);
  const auto banked = image ? in_bank_of(*image, boot) : std::nullopt;
  if (!banked)
    return 0;
  std::uint32_t out = 0;
  for (const auto& approval : with_current_settings(approvals, *image, *banked)) {
    if (approval.image != needed.image)
      continue;
    for (const auto part : machine_parts)
      out |= has_part(approval, part, *banked) ? pcrs_of(approval) & part : 0;
    auto software = software_of(approval);
    append_values(software, needed, machine_pcrs);
    if (match_approval(software, *banked, boot, images, {}).image)
      out |= ~machine_pcrs;
  }
  return out & pcrs_of(needed);
}

} // namespace custos::attestation
