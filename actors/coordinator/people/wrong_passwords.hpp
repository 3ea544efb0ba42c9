#pragma once
// Passwords that were refused. The same one again is no new guess: it is refused at once, costs no
// scrypt, and is not counted (login_attempts.hpp). So a script with an old password keeps nobody
// out, not even its own user.
//
// Of a password only a digest is kept, made with a key that exists in locked memory alone. What is
// kept ends with the password that it was compared to: after a change it may be the right one.
// Thread-safe.

#include "actors/coordinator/people/passwords.hpp"
#include "adapters/crypto/crypto.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <string_view>

namespace custos::coordinator {

inline constexpr std::size_t wrong_passwords_max = 16384;

class wrong_passwords {
public:
  /// `kept` is the record that this password did not fit.
  void add(std::string_view user, const password_record& kept, byte_view password,
           std::int64_t now);
  /// Whether it was refused within a day.
  bool has(std::string_view user, const password_record& kept, byte_view password,
           std::int64_t now);

private:
  [[nodiscard]] crypto::sha256_digest digest_of(std::string_view user, const password_record& kept,
                                                byte_view password) const;

  const crypto::secret_bytes key_ = crypto::random_secret(32);
  std::mutex mutex_;
  std::map<crypto::sha256_digest, std::int64_t> last_seen_; ///< unix seconds
};

} // namespace custos::coordinator
