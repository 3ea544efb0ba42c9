#pragma once
// Passwords of local users: kept as scrypt (RFC 7914) of password and salt. Slow on purpose, a
// quarter of a second and 64 MiB each: never on a socket's or an actor's thread. FIPS mode has no
// scrypt, so passwords that are set in it are kept as PBKDF2 with HMAC-SHA-256 (RFC 8018).

#include "adapters/json/json.hpp"
#include "messages/bytes.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>

namespace custos::coordinator {

inline constexpr std::size_t password_bytes_min = 12;
inline constexpr std::size_t password_bytes_max = 1024;

/// With its costs, so that later versions may raise them for new passwords.
struct password_record {
  std::uint64_t n = 1U << 16U;
  std::uint32_t r = 8;
  std::uint32_t p = 2;
  bytes salt;
  bytes hash;
  std::uint32_t pbkdf2_iterations = 0; ///< If this is not 0, PBKDF2 replaces scrypt and its costs.
};

/// Of a length that is allowed. errc::invalid_argument, field "/password".
result<void> check_new_password(byte_view password);
result<password_record> record_of(byte_view password);
/// Returns false if the record needs scrypt and OpenSSL is in FIPS mode.
bool can_be_checked(const password_record& kept);
/// Compares in constant time. errc::crypto_failure: nobody knows, as without memory for scrypt.
/// No password fits a record that cannot be checked.
result<bool> is_password(const password_record& kept, byte_view given);
/// A record that no password fits, of the same costs: what users who are not there are judged by.
const password_record& dummy_password_record();

boost::json::object json_of(const password_record& r);
result<password_record> read_password_record(json::object o);

} // namespace custos::coordinator
