#pragma once
// The groups for the key exchange of TLS (RFC 8446, 4.2.7). They are those of the system's OpenSSL
// settings unless the operator names others; then they hold for every connection of the process.

#include "messages/error.hpp"

#include <openssl/types.h>
#include <string>

namespace custos::tls {

/// Takes names of OpenSSL with colons between them, the preferred one first: "X25519:P-256". Empty:
/// the system's. Holds for contexts that are made from now on; call it before threads are made.
/// Errors: invalid_argument, and nothing changes.
result<void> choose_groups(const std::string& groups);

/// Gives a new context the chosen groups. False if OpenSSL has no memory.
[[nodiscard]] bool use_groups(SSL_CTX* context);

/// The group that a client begins with, if the system's settings chose it and handshakes take
/// several times as long as with X25519: "secp384r1". Otherwise empty.
std::string slow_group_of_system();

/// Returns fast groups for choose_groups(), beginning with a post-quantum one if OpenSSL has it.
std::string fast_groups(bool for_fips);

} // namespace custos::tls
