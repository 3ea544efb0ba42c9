#include "actors/attestation/boot/boot_policy.hpp"

namespace custos::attestation {

boot_policy::boot_policy(const config_snapshot& config, const boot_policy* before)
    : images_(config.base_images, before == nullptr ? nullptr : &before->images_) {
  for (auto it = config.base_images.begin(); it != config.base_images.end(); ++it) {
    const auto* const image = it.shared().get();
    if (!image->ima)
      continue;
    // The index holds the images alive, so that one address is one image.
    if (before != nullptr)
      if (const auto known = before->ima_.find(image); known != before->ima_.end()) {
        ima_.emplace(image, known->second);
        continue;
      }
    if (auto made = ima_index::build(*image->ima))
      ima_.emplace(image, std::make_shared<const ima_index>(*std::move(made)));
  }
}

const ima_index* boot_policy::ima_of(const base_image& image) const {
  const auto found = ima_.find(&image);
  return found == ima_.end() ? nullptr : found->second.get();
}

} // namespace custos::attestation
