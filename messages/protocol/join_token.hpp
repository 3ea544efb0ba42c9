#pragma once
// Join tokens, for nodes and hosts alike: where to join, which certificate to expect there, and the
// secret that grants entry. A token is itself a secret: show it once and never log it.
//
// The text is base64url of version(1) || length of the URL(2, big-endian) || URL ||
// SHA-256 of the certificate(32) || secret(32).

#include "adapters/crypto/crypto.hpp"
#include "messages/error.hpp"

#include <string>
#include <string_view>

namespace custos::protocol {

inline constexpr std::size_t join_url_bytes_max = 512;
inline constexpr std::size_t join_secret_bytes = 32;

/// The decoded parts of a token.
struct join_token {
  std::string url; ///< of the issuer, "https://host:port"
  crypto::sha256_digest ca_fingerprint{};
  crypto::secret_bytes secret;
};

/// Fails with errc::invalid_argument unless `url` is an https URL that fits into a token.
result<void> check_join_url(std::string_view url);

/// Returns the text of a token. The joining side recognises the issuer by `certificate`. Fails as
/// check_join_url() does.
result<std::string> join_token_text(const std::string& url,
                                    const crypto::sha256_digest& certificate, byte_view secret);

/// Decodes a token. Fails with errc::unsupported for another version, else with errc::malformed.
result<join_token> parse_join_token(std::string_view text);

/// Returns the id by which lists and audit records name a token. It reveals nothing of the secret.
std::string join_token_id(byte_view secret);

} // namespace custos::protocol
