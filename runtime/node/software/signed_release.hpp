#pragma once
// Verifies the signatures of a repository's InRelease with gpgv. This blocks.

#include "adapters/debian/control.hpp"
#include "messages/config.hpp"

namespace custos::runtime {

struct signed_release {
  debian::release facts; ///< These come only from the text that gpgv has verified.
  std::vector<std::string> signers;
};

/// Fails unless a key of one of the sources has signed the text. It does not check the release's
/// name or age.
result<signed_release> verify_release(std::string_view text, const config_snapshot& config);

} // namespace custos::runtime
