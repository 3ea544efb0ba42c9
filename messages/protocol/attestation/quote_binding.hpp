#pragma once

#include "adapters/crypto/crypto.hpp"

namespace custos::attestation {

/// What extraData of the quote must be: SHA-256("custos-attest-v1" || nonce || thumbprint), the
/// thumbprint being the transport key's (RFC 7638, 32 octets): the quote is for this challenge and
/// for the key that will receive secrets, so it cannot be relayed to another.
inline crypto::sha256_digest quote_binding(byte_view nonce, byte_view transport_thumbprint) {
  crypto::sha256_digest out{};
  crypto::digest_into(crypto::hash_alg::sha256,
                      {as_bytes("custos-attest-v1"), nonce, transport_thumbprint}, out);
  return out;
}

} // namespace custos::attestation
