#pragma once
// Lets a reinstalled host prove that it has the TPM to which its name is bound. The coordinator
// encrypts a secret for that TPM and stores nothing, because it can derive the secret again.

#include "adapters/tpm/make_credential.hpp"

#include <string>

namespace custos::coordinator {

/// A host that claims a name.
struct claimant {
  std::string host;
  crypto::sha256_digest certificate{}; ///< The fingerprint of its TLS certificate.
};

/// Returns a challenge that only the TPM with this endorsement key can decrypt. Fails if
/// `ek_public` is not the TPMT_PUBLIC of an endorsement key.
result<tpm::credential> make_tpm_challenge(byte_view key, const claimant& who, byte_view ek_public,
                                           byte_view ak_name);

/// Returns true if `proof` answers a challenge for this claimant and this endorsement key.
bool is_tpm_proof(byte_view key, const claimant& who, byte_view ek_spki_sha256, byte_view proof);

} // namespace custos::coordinator
