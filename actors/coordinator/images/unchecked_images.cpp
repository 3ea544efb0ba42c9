#include "actors/coordinator/images/unchecked_images.hpp"

#include "messages/configuration/editable.hpp"
#include "messages/protocol/image_coverage.hpp"

namespace custos::coordinator {

namespace {

std::string gap_of_enforced_image(const std::optional<boost::json::object>& document) {
  if (!document)
    return "";
  const auto image = cluster::decode_object<base_image>(*document);
  const auto covered = protocol::coverage_of_image(image);
  return !image.audit_only && covered.has("no") ? protocol::gap_in_words(covered) : "";
}

} // namespace

std::string new_coverage_gap(const std::optional<boost::json::object>& before,
                             const std::optional<boost::json::object>& after) {
  const auto gap = gap_of_enforced_image(after);
  return gap.empty() || gap == gap_of_enforced_image(before) ? "" : gap;
}

result<void> check_image_coverage(const task_change& change, const std::string& name,
                                  const std::optional<boost::json::object>& before,
                                  const std::optional<boost::json::object>& after) {
  if (change.allows_unchecked_kernel || change.operation == "custos:Changes.undo" ||
      change.operation == "custos:Configuration.restore" || change.operation.starts_with("ti."))
    return {};
  const auto gap = new_coverage_gap(before, after);
  if (gap.empty())
    return {};
  return field_error(errc::invalid_argument, "unchecked-kernel",
                     "the image " + name + " " + gap +
                         ", so a host would get keys with any. To accept that, add "
                         "--unchecked-kernel, or ?unchecked-kernel=true in the API");
}

} // namespace custos::coordinator
