#pragma once
// Certificates that have been replaced, and that are still needed to verify older checkpoints.

#include "adapters/crypto/x509.hpp"

namespace custos::audit {

/// This allows for a new certificate every week for 75 years.
inline constexpr std::size_t former_signers_max = 4096;

/// Reads them from a PEM text, which may be empty.
inline result<std::vector<crypto::certificate>> read_former_signers(const std::string& pem) {
  if (pem.empty())
    return std::vector<crypto::certificate>();
  return crypto::certificates_from_pem(as_bytes(pem), former_signers_max);
}

} // namespace custos::audit
