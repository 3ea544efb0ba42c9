#pragma once
// The text of join tokens, of nodes and of hosts alike: where to join, whom to expect there, and
// the secret that lets one in. bootstrap.hpp says of what octets it is, and reads it.

#include "adapters/crypto/crypto.hpp"
#include "messages/error.hpp"

#include <string>

namespace custos::cluster {

/// `certificate`: what the joining side knows the other by. errc::invalid_argument: no https URL,
/// or a long one.
result<std::string> join_token_text(const std::string& url,
                                    const crypto::sha256_digest& certificate, byte_view secret);

} // namespace custos::cluster
