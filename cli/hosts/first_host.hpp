#pragma once
// custos host approve --as-image: trusts a host that matches no image, and its TPM if needed.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

struct first_host_request {
  std::string host;
  std::string image;
  std::string version;
  bool yes = false;
  bool like = false; ///< Also approves the waiting hosts that differ only in what is their own.
  bool dry_run = false;
};

/// Shows the host's TPM and boot, and asks for consent unless `yes` is set. It then trusts the TPM
/// if no CA does, imports the boot as an image, and fails unless the host attests.
result<void> approve_as_image(session& s, const first_host_request& asked);

} // namespace custos::cli
