#include "cluster/config/inherited_parts.hpp"

#include "messages/protocol/attestation/image_parts.hpp"

#include <algorithm>
#include <map>

namespace custos::cluster {

void mark_lapsed_parts(object_index<base_image>& images, const std::string& family) {
  std::map<std::string, std::shared_ptr<const base_image>> versions;
  bool has_heirs = false;
  for (auto at = images.begin(); at != images.end(); ++at)
    if (image_name(at->second) == family) {
      versions.emplace(at->first, at.shared());
      has_heirs = has_heirs || std::ranges::any_of(at->second.parts, &image_part::inherited);
    }
  if (!has_heirs)
    return;

  std::set<std::string> golden;
  for (const auto& [name, image] : versions)
    attestation::add_golden_ids(*image, golden);
  const auto is_outdated = [&golden](const image_part& one) {
    return one.has_lapsed != (one.inherited && !golden.contains(one.id));
  };
  for (const auto& [name, image] : versions) {
    if (std::ranges::none_of(image->parts, is_outdated))
      continue;
    auto marked = std::make_shared<base_image>(*image);
    for (auto& one : marked->parts)
      one.has_lapsed = one.inherited && !golden.contains(one.id);
    images.set(name, std::move(marked));
  }
}

} // namespace custos::cluster
