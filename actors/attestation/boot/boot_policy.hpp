#pragma once
// The base images of one configuration, made ready for judging: built once a change of the images,
// immutable, shared by all verifiers. Pure.

#include "actors/attestation/boot/image_index.hpp"
#include "actors/attestation/ima/ima_index.hpp"
#include "actors/attestation/verifier/index_source.hpp"
#include "messages/config.hpp"

#include <memory>
#include <unordered_map>

namespace custos::attestation {

class boot_policy {
public:
  /// `before`: of an earlier revision, whose work is taken over for images that both have.
  explicit boot_policy(const config_snapshot& config, const boot_policy* before = nullptr);

  [[nodiscard]] bool is_of(const config_snapshot& config) const {
    return images_.is_of(config.base_images);
  }
  [[nodiscard]] const image_index& images() const { return images_; }
  /// nullptr: the image demands no IMA log, or its policy cannot be used (a signer's key that does
  /// not parse any more): then it accepts nothing.
  [[nodiscard]] const ima_index* ima_of(const base_image& image) const;

private:
  image_index images_;
  std::unordered_map<const base_image*, std::shared_ptr<const ima_index>> ima_;
};

using boot_policy_source = index_source<boot_policy>;

} // namespace custos::attestation
