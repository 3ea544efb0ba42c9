#include "actors/attestation/boot/announcement_conditions.hpp"

#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <string>

namespace custos::attestation {

namespace {

constexpr auto announced_bank = crypto::hash_alg::sha256;

error unmet_by_image(const base_image& image, const std::string& what) {
  return make_error(errc::forbidden, "base image " + image.name + " " + what);
}

bool log_matches(const base_image& image, const pcr_policy& policy, const measured_boot& current) {
  const auto* const replayed = current.replayed().find(announced_bank);
  if (replayed == nullptr)
    return false;
  base_image one;
  one.bank = image.bank;
  one.pcrs = {policy};
  one.allowed_updates = image.allowed_updates;
  one.firmware = image.firmware;
  one.parts = image.parts;
  one.withdrawn_parts = image.withdrawn_parts;
  quoted_bank values;
  values.alg = announced_bank;
  values.mask = 1U << policy.pcr;
  values.values.at(policy.pcr) = replayed->value(policy.pcr);
  return !match_image(one, values, current.log(), *replayed);
}

/// Attestation does not replay the log of a PCR that is judged by value, so the host could have
/// written anything there.
result<void> check_log_is_verified(const base_image& image, const pcr_policy& policy,
                                   const measured_boot& current) {
  if (policy.form != pcr_form::exact || log_matches(image, policy, current))
    return {};
  return unmet_by_image(image, "judges PCR " + std::to_string(policy.pcr) +
                                   " by value, and the boot log does not lead to that value");
}

/// The next boot is judged by the image's PCR 7, so the current log must stand for every boot that
/// the image accepts.
bool keeps_secure_boot_state(const base_image& image, const measured_boot& current) {
  if (image.secure_boot)
    return image.secure_boot->enabled;
  const auto* const policy = judged_policy(image, secure_boot_pcr);
  return policy != nullptr && policy->values.size() <= 1 && log_matches(image, *policy, current) &&
         std::ranges::none_of(policy->events, [](const image_event& e) {
           return disables_verification(e.digest, announced_bank);
         });
}

/// systemd-stub measures the name of each section, with its terminator, before the content.
bool announces_section(const predicted_boot& next, const std::string& name) {
  const auto digest = crypto::sha256(as_bytes(name + '\0'));
  return std::ranges::any_of(next.events, [&digest](const predicted_event& e) {
    return e.pcr == sections_pcr && crypto::equal(e.digest, digest);
  });
}

bool announces_unified_kernel(const predicted_boot& next) {
  return announces_section(next, ".linux") && announces_section(next, ".cmdline") &&
         std::ranges::find(next.events, commands_pcr, &predicted_event::pcr) == next.events.end();
}

} // namespace

result<void> check_programs_are_measured(const base_image& image, const measured_boot& current) {
  if (const auto enforced = check_signatures_enforced(current.log(), announced_bank); !enforced)
    return make_error(errc::forbidden, "an unsigned kernel could boot on this host (" +
                                           enforced.failure().message + ")");
  if (!keeps_secure_boot_state(image, current))
    return unmet_by_image(image, "does not ensure that the next boot has Secure Boot; export the "
                                 "image with --secure-boot on");
  const auto* const programs = judged_policy(image, programs_pcr);
  if (programs == nullptr)
    return unmet_by_image(image, "does not judge PCR 4, so a kernel that was not announced "
                                 "could boot; export the image with PCR 4");
  return check_log_is_verified(image, *programs, current);
}

result<std::uint32_t> check_arguments_are_measured(const predicted_boot& next,
                                                   const base_image& image,
                                                   const measured_boot& current) {
  const auto* const commands = judged_policy(image, commands_pcr);
  if (commands != nullptr && has_events_in(current.log(), commands_pcr))
    CUSTOS_CHECK(check_log_is_verified(image, *commands, current));
  else if (!announces_unified_kernel(next))
    return unmet_by_image(image, "does not judge the kernel's arguments; use GRUB with an image "
                                 "that judges PCR 8, or a signed unified kernel image");
  std::uint32_t keep_empty = 0;
  for (const auto pcr : {commands_pcr, outside_arguments_pcr}) {
    if (judged_policy(image, pcr) != nullptr)
      continue;
    if (has_events_in(current.log(), pcr))
      return unmet_by_image(image, "does not judge PCR " + std::to_string(pcr) +
                                       ", where this host measures kernel arguments; export the "
                                       "image with that PCR");
    keep_empty |= 1U << pcr;
  }
  return keep_empty;
}

} // namespace custos::attestation
