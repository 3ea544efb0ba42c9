#include "cluster/backup/recovery_secret.hpp"

#include "adapters/crypto/pbkdf2.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "cluster/secrets/encryption_keys.hpp"

namespace custos::backup {

crypto::secret_bytes make_recovery_secret() {
  constexpr std::size_t random_bytes = 24;
  return crypto::base64url_of(crypto::random_secret(random_bytes));
}

result<crypto::key> recovery_key_of(const crypto::secret_bytes& secret) {
  // A script may supply a passphrase of its own, so the secret is stretched.
  constexpr std::uint32_t iterations = 600'000;
  CUSTOS_TRY(const auto seed,
             crypto::pbkdf2_sha256(secret.reveal_secret(), as_bytes("custos recovery secret"),
                                   iterations, cluster::data_key_bytes));
  CUSTOS_TRY(auto derived, cluster::encryption_key_of(seed));
  return std::move(derived.key);
}

} // namespace custos::backup
