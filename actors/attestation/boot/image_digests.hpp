#pragma once
// Digests of the parts of base images that decide whether a boot matches. Hints, the update rule
// and names are left out, so that changing them ends no token. Pure; not thread-safe.

#include "messages/bytes.hpp"
#include "messages/config.hpp"

#include <memory>
#include <set>
#include <unordered_map>

namespace custos::attestation {

class image_digests {
public:
  /// Returns the digest of the image. It is computed once for each image object, because an IMA
  /// policy may have many thousands of files. The result is valid until the next call.
  const bytes& of(const std::shared_ptr<const base_image>& image) {
    return entry_of(image).current;
  }

  /// Returns whether the image has this digest, or had it before more firmware or parts were
  /// approved.
  bool accepts_all_of(const std::shared_ptr<const base_image>& image, const bytes& digest);

private:
  /// Both lists grow independently, so a digest is the exclusive or of one link of each chain.
  struct entry {
    std::weak_ptr<const base_image> image;
    std::set<bytes> firmware_links;
    std::vector<bytes> part_links; ///< The first has only zeros.
    bytes current;
  };

  const entry& entry_of(const std::shared_ptr<const base_image>& image);

  std::unordered_map<const base_image*, entry> known_;
};

} // namespace custos::attestation
