#include "cluster/backup/recovery_secret.hpp"

#include "adapters/crypto/pbkdf2.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "cluster/secrets/encryption_keys.hpp"

namespace custos::backup {

namespace {

constexpr std::size_t recovery_secret_bytes = 24;

} // namespace

crypto::secret_bytes make_recovery_secret() {
  return crypto::base64url_of(crypto::random_secret(recovery_secret_bytes));
}

bool has_form_of_recovery_secret(const crypto::secret_bytes& text) {
  constexpr std::string_view alphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  return text.size() == recovery_secret_bytes / 3 * 4 &&
         as_text(text.reveal_secret()).find_first_not_of(alphabet) == std::string_view::npos;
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
