#pragma once
// PBKDF2 replaces scrypt in FIPS mode. It needs no memory, so guessing is cheaper than with scrypt.

#include "messages/bytes.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <cstdint>

namespace custos::crypto {

/// Derives a key with PBKDF2 and HMAC-SHA-256 (RFC 8018, 5.2). FIPS providers refuse a salt of less
/// than 16 bytes and fewer than 1000 iterations, and some a passphrase of less than 8 bytes.
result<secret_bytes> pbkdf2_sha256(byte_view passphrase, byte_view salt, std::uint32_t iterations,
                                   std::size_t out_bytes);

} // namespace custos::crypto
