#pragma once

#include "adapters/crypto/crypto.hpp"

namespace custos::jose {

/// Decrypts JWEs for one private key. A sender may use one key agreement for many of them (see
/// `recipient`), so the last agreed key is kept. It reveals nothing that the private key does not.
/// This class is not thread-safe.
class jwe_reader {
public:
  explicit jwe_reader(crypto::key own) : own_(std::move(own)) {}

  /// Returns the plaintext, or fails as decrypt_ecdh_es_a256kw() does.
  result<crypto::secret_bytes> decrypt(std::string_view jwe);

private:
  result<void> agree(std::string_view header);

  crypto::key own_;
  std::string header_; ///< The encoded header from which the next member was derived.
  crypto::secret_bytes wrapping_key_;
};

} // namespace custos::jose
