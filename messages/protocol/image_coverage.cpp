#include "messages/protocol/image_coverage.hpp"

#include "adapters/bootloader/coverage.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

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
    checks_loader = checks_loader || (policy.pcr == 4 && policy.form != pcr_form::ignored);
    if (policy.form != pcr_form::ignored && bootloader::shows_software(policy.pcr))
      for (const auto& e : policy.events)
        events.push_back({policy.pcr, e.type, {}, e.hint});
  }
  const auto covered = bootloader::coverage_of(events);
  const auto answer = [by_value, checks_loader](bool is_covered,
                                                std::initializer_list<std::uint32_t> pcrs) {
    const auto has_value = [by_value](std::uint32_t pcr) { return (by_value >> pcr & 1U) != 0; };
    if (is_covered) // Another boot loader could make the same measurements, and start anything.
      return checks_loader ? "yes" : "unknown";
    return std::ranges::any_of(pcrs, has_value) ? "unknown" : "no";
  };
  return {answer(covered.kernel, {4, 9, 11}), answer(covered.arguments, {8, 9, 11, 12}),
          answer(covered.initrd, {9, 11})};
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
  constexpr std::uint32_t files = 1U << 9U;
  constexpr std::uint32_t sections = 1U << 11U;
  constexpr std::uint32_t grub = 1U << 8U | files;
  constexpr std::uint32_t arguments = 1U << 8U | sections | 1U << 12U;
  limit(of_image.kernel, has_kernel || (used & sections) != 0 || (used & grub) == grub,
        1U << 4U | files | sections);
  limit(of_image.arguments, has_arguments || (used & arguments) != 0, arguments);
  limit(of_image.initrd, has_initrd || (used & (files | sections)) != 0, files | sections);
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
