#include "messages/protocol/image_coverage.hpp"

#include "adapters/bootloader/coverage.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

/// The PCRs in which boot loaders measure each part.
constexpr std::uint32_t initrd_pcrs =
    1U << attestation::files_pcr | 1U << attestation::sections_pcr;
constexpr std::uint32_t kernel_pcrs = initrd_pcrs | 1U << attestation::programs_pcr;
constexpr std::uint32_t argument_pcrs = 1U << attestation::commands_pcr |
                                        1U << attestation::sections_pcr |
                                        1U << attestation::outside_arguments_pcr;

/// Returns whether the policy demands a value that only some measurement can give.
bool demands_used_value(const pcr_policy& policy) {
  return policy.form == pcr_form::exact &&
         std::ranges::any_of(policy.values,
                             [](const bytes& value) { return value != bytes(value.size()); });
}

std::string parts_with(const image_coverage& covered, std::string_view answer) {
  return bootloader::boot_coverage{true, covered.kernel != answer, covered.arguments != answer,
                                   covered.initrd != answer}
      .missing();
}

} // namespace

image_coverage coverage_of_image(const base_image& image) {
  // A rule describes GRUB's whole menu entry. Most images have one, which keeps tokens cheap.
  if (image.rule)
    return {"yes", "yes", "yes"};
  std::vector<predicted_event> events;
  std::uint32_t by_value = 0;
  bool checks_loader = false;
  for (const auto& policy : image.pcrs) {
    by_value |= demands_used_value(policy) ? 1U << policy.pcr : 0;
    checks_loader = checks_loader ||
                    (policy.pcr == attestation::programs_pcr && policy.form != pcr_form::ignored);
    if (policy.form != pcr_form::ignored && bootloader::shows_software(policy.pcr))
      for (const auto& e : policy.events)
        // coverage_of() only checks whether a PCR has an EV_IPL event, so repeats are skipped.
        if (e.type != eventlog::event_type::ipl || events.empty() ||
            events.back().pcr != policy.pcr || events.back().type != e.type)
          events.push_back({policy.pcr, e.type, {}, e.hint});
  }
  const auto covered = bootloader::coverage_of(events);
  const auto answer = [by_value, checks_loader](bool is_covered, std::uint32_t pcrs) {
    if (is_covered) // Another boot loader could make the same measurements, and start anything.
      return checks_loader ? "yes" : "unknown";
    return (by_value & pcrs) != 0 ? "unknown" : "no";
  };
  return {answer(covered.kernel, kernel_pcrs),
          answer(covered.arguments, argument_pcrs | initrd_pcrs),
          answer(covered.initrd, initrd_pcrs)};
}

image_coverage coverage_of_own_boot(image_coverage of_image, const boot_facts& boot) {
  const auto has_fact = [&boot](const char* kind) {
    return attestation::fact_of(boot, kind) != nullptr;
  };
  const bool has_kernel = has_fact("kernel");
  const bool has_arguments = has_fact("command-line");
  const bool has_initrd = has_fact("initrd");
  if (has_kernel && has_arguments && has_initrd)
    return of_image;
  std::uint32_t used = 0;
  for (const auto& fact : boot.facts)
    for (const auto& item : fact->items)
      used |= 1U << item.pcr;
  const auto limit = [&](std::string& answer, bool is_measured, std::uint32_t pcrs) {
    if (!is_measured && answer != "no")
      answer = (boot.unlogged & pcrs) != 0 ? "unknown" : "no";
  };
  // A unified kernel image has all three parts, and a boot that measures its files needs no initrd.
  constexpr std::uint32_t grub = 1U << attestation::commands_pcr | 1U << attestation::files_pcr;
  limit(of_image.kernel,
        has_kernel || attestation::has(used, attestation::sections_pcr) || (used & grub) == grub,
        kernel_pcrs);
  limit(of_image.arguments, has_arguments || (used & argument_pcrs) != 0, argument_pcrs);
  limit(of_image.initrd, has_initrd || (used & initrd_pcrs) != 0, initrd_pcrs);
  return of_image;
}

std::string gap_in_words(const image_coverage& covered) {
  std::string out;
  if (covered.has("no"))
    out.append("does not check ").append(parts_with(covered, "no"));
  if (covered.has("unknown"))
    out.append(out.empty() ? "" : ", and ")
        .append("may not cover ")
        .append(parts_with(covered, "unknown"));
  return out;
}

} // namespace custos::protocol
