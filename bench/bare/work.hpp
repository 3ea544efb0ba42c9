#pragma once
// The cryptography of a node's calls, and nothing around it: nothing is parsed, looked up, judged
// or encoded. Inputs have the sizes of real ones. A failure ends the process. Thread-safe.

#include "adapters/crypto/crypto.hpp"

#include <string>
#include <string_view>

namespace custos::bare {

class work {
public:
  /// `attestation_key`: rsa or p256.
  explicit work(crypto::key_type attestation_key);

  /// A nonce and the MAC of its ticket.
  void challenge() const;
  /// The ticket's MAC, a digest of the evidence, the quote's signature and the token's.
  void evidence(std::string_view request) const;
  /// A digest of the token; a key, sealed under the primary key and as a JWE. Gives its line for
  /// the audit log, with the hash of the chain computed.
  [[nodiscard]] std::string generate(std::string_view request) const;

  /// Does the same for a key that it opens under the primary key.
  [[nodiscard]] std::string decrypt(std::string_view request) const;

private:
  crypto::key attestation_key_, token_key_;
  crypto::secret_bytes secret_;
  bytes quote_, signature_, claims_, wrapped_;
  crypto::gcm_sealed sealed_;
};

} // namespace custos::bare
