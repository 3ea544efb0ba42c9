#pragma once
// Describes a boot that the nodes have not judged yet, because they do not trust the host's TPM or
// have no image for it. The host's log is not verified here, so the nodes must confirm the digest.

#include "actors/attestation/boot/image_index.hpp"
#include "cli/images/golden_hosts.hpp"
#include "cli/session.hpp"
#include "messages/boot_change.hpp"
#include "messages/boot_facts.hpp"
#include "messages/protocol/image_coverage.hpp"

namespace custos::cli {

struct previewed_boot {
  std::string
      image; ///< The object that accepts the boot or is nearest. It is empty if none is near.
  std::string change; ///< As in host_verdict. It is empty if the image accepts the boot.
  std::string
      software; ///< The software_digest(), unless more than PCRs 8 and 9 differ from the image.
  boot_change facts = {}; ///< The facts of `change`.
  std::string image_name = {}, image_version = {};
  facts_ptr boot = {}; ///< The facts of the boot, if an image is near.
  std::optional<protocol::image_coverage> covers = {}; ///< As in protocol::node_question.
};

class boot_preview {
public:
  /// `planned` is an image that is about to be imported, under its object name.
  explicit boot_preview(session& s, attestation::image_ptr planned = nullptr)
      : session_(s), planned_(std::move(planned)) {}

  /// Compares a boot with the images, which are fetched at the first call.
  result<previewed_boot> of(const golden_host& host);

private:
  result<void> fetch_images();

  session& session_;
  attestation::image_ptr planned_;
  std::unique_ptr<const attestation::image_index> images_;
};

/// Returns whether the image accepts the host's boot without an approval.
bool accepts_boot(base_image image, const golden_host& host);

} // namespace custos::cli
