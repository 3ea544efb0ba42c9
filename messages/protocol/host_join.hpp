#pragma once
// Values that a joining host and the coordinator must agree on.

#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/document.hpp"

#include <string_view>

namespace custos::protocol {

/// A host has this in place of a URL if it accepts no connection, and connects to the coordinator.
inline constexpr std::string_view outbound_url = "outbound";

/// In this header, a call to an outbound host may list the URLs of all coordinators, with commas.
inline constexpr std::string_view coordinators_header = "Custos-Coordinators";

/// A join fails with this check if a host of that name has another certificate. It succeeds with a
/// proof that the joining host has the TPM to which the name is bound.
inline constexpr const char* host_identity_check = "host-identity";

/// Returns the proof for a secret that the host's TPM has decrypted. It is valid only together with
/// the host's own certificate, so nobody can pass a challenge on to another host.
inline crypto::sha256_digest tpm_proof(byte_view secret, const crypto::sha256_digest& certificate) {
  return crypto::hmac_sha256(secret, {as_bytes(std::string_view("custos rejoin")), certificate});
}

/// A join has a shown_tpm in this header, which coordinators of earlier releases ignore.
inline constexpr std::string_view tpm_proofs_header = "Custos-Tpm";
/// A join fails with this check if the machine has another member's key or TPM.
inline constexpr const char* host_clone_check = "host-clone";

/// One endorsement key of a TPM. All values in these documents, except kinds, are base64url.
struct shown_key {
  std::string kind; ///< This is empty for the key that the agent attests with.
  std::string ek_public;
  std::string proof = {};
};
BOOST_DESCRIBE_STRUCT(shown_key, (), (kind, ek_public, proof))

struct shown_tpm {
  std::vector<shown_key> keys; ///< The agent attests with the first one.
  std::string ak_name;
  bool has_slow_keys = false; ///< Further keys were left out, because the TPM has to make them.
};
BOOST_DESCRIBE_STRUCT(shown_tpm, (), (keys, ak_name, has_slow_keys))

struct key_challenge {
  std::string credential_blob, encrypted_secret;
  std::optional<std::string> kind = {};
};
BOOST_DESCRIBE_STRUCT(key_challenge, (), (credential_blob, encrypted_secret, kind))

} // namespace custos::protocol
