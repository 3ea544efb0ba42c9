#pragma once
// Lets a host prove that it has a TPM. The coordinator
// encrypts a secret for that TPM and stores nothing, because it can derive the secret again.

#include "adapters/tpm/make_credential.hpp"
#include "messages/protocol/host_join.hpp"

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

/// Returns the challenge for one of the keys that a host shows.
result<protocol::key_challenge> challenge_for(byte_view key, const claimant& who,
                                              const protocol::shown_key& ek,
                                              const std::string& ak_name);

/// A TPM as a binding names it, in hex.
struct proved_tpm {
  std::vector<std::string>
      keys; ///< The digests of its endorsement keys. It attests with the first.
  std::string ak_name;
  bool has_slow_keys = false; ///< As in shown_tpm.
};

/// Returns the keys that have a proof. Fails if a proof is wrong, or the first key has none.
result<proved_tpm> check_tpm_proofs(byte_view key, const claimant& who,
                                    const protocol::shown_tpm& shown);

} // namespace custos::coordinator
