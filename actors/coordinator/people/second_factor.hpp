#pragma once
// Time-based one-time passwords (RFC 6238) in the form that authenticator apps assume: HMAC-SHA-1,
// six digits, and steps of 30 seconds.

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace custos::coordinator {

inline constexpr std::size_t factor_code_digits = 6;
inline constexpr std::size_t factor_secret_chars = 32;
/// This many wrong codes lock a factor. Each login forgives one, so a thief gains little from it.
inline constexpr std::int64_t wrong_codes_max = 20;

struct second_factor {
  std::shared_ptr<const crypto::secret_bytes> secret; ///< 160 bits in base32.
  std::int64_t used_step = 0;                         ///< The step of the last accepted code.
  std::int64_t wrong_codes = 0; ///< The wrong codes that are not forgiven yet.
  std::string sealed = {};      ///< The secret as it is stored, or empty if that is plaintext.
  bool is_unreadable = false;   ///< `sealed` did not open, so no code fits `secret`.

  [[nodiscard]] bool is_locked() const { return wrong_codes >= wrong_codes_max; }
};

/// Returns a factor with a random secret.
second_factor new_second_factor();
/// Returns a factor with this secret. Fails unless it has 32 characters of base32.
result<second_factor> second_factor_of(crypto::secret_bytes secret);

/// Returns the code that an app shows at this time, in Unix seconds.
std::string code_at(const second_factor& factor, std::int64_t time);
/// Returns whether the code is right, and records the attempt in `factor`. A code works once, and
/// may be one step early or late.
bool try_code(second_factor& factor, std::string_view code, std::int64_t now);

} // namespace custos::coordinator
