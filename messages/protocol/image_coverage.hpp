#pragma once
// Whether an image checks the kernel, its arguments and the initrd. Pure.

#include "messages/boot_facts.hpp"
#include "messages/config.hpp"
#include "messages/protocol/document.hpp"

namespace custos::protocol {

/// Each member is "yes", "no", or "unknown" if only the value of a PCR is checked, or if the
/// boot loader that measures the part is not.
struct image_coverage {
  std::string kernel, arguments, initrd;

  [[nodiscard]] bool has(std::string_view answer) const {
    return kernel == answer || arguments == answer || initrd == answer;
  }
  [[nodiscard]] bool is_complete() const { return !has("no") && !has("unknown"); }
  friend auto operator<=>(const image_coverage&, const image_coverage&) = default;
};
BOOST_DESCRIBE_STRUCT(image_coverage, (), (kernel, arguments, initrd))

/// Returns what the image covers. It relies on the descriptions of the image's measurements.
image_coverage coverage_of_image(const base_image& image);

/// Returns what remains of an image's coverage for a boot that is accepted for one host alone.
image_coverage coverage_of_own_boot(image_coverage of_image, const boot_facts& boot);

/// Returns a phrase such as "does not check the initrd", or an empty text if all is covered.
std::string gap_in_words(const image_coverage& covered);

} // namespace custos::protocol
