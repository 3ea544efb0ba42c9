#pragma once
// The result of checking a TPM's certificate chain, which costs more than all other checks of a
// boot together. A node keeps it in memory for each host, and checks again when it stops applying.

#include "actors/attestation/token/token_basis.hpp"
#include "actors/attestation/tpms/trust_index.hpp"

namespace custos::attestation {

struct tpm_finding {
  /// The digest of the AK certificate that was checked. That contains the EK and its chain.
  crypto::sha256_digest ak_certificate{};
  trust_conditions conditions;
  std::int64_t until = 0; ///< At this time a certificate or CRL becomes valid or expires.
  tpm_basis basis;
  bool needs_binding = false; ///< The TPM was bound, so expired certificates were accepted.

  [[nodiscard]] bool applies(const crypto::sha256_digest& certificate,
                             const trust_conditions& current, std::int64_t now) const {
    return certificate == ak_certificate && current == conditions && now < until;
  }
};

} // namespace custos::attestation
