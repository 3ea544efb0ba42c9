#pragma once
// custos host approve --as-image: trusts a host that matches no image, and its TPM if needed.

#include "cli/hosts/approval_consent.hpp"

#include <string>

namespace custos::cli {

struct first_host_request {
  std::string host;
  std::string image;
  std::string version; ///< If this is empty, any version that accepts the boot will do.
  approval_names names;
  bool like = false; ///< Also approves the waiting hosts that differ only in what is their own.
  bool dry_run = false;
};

/// Shows the host's TPM and boot, and requires consent. It then trusts the TPM if no CA does,
/// imports the boot as an image, and fails unless the host attests. It changes nothing if the host
/// is attested with that image already, or if an image of another name accepts the boot.
result<void> approve_as_image(session& s, const first_host_request& asked);

} // namespace custos::cli
