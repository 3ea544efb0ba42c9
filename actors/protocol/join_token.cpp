#include "actors/protocol/join_token.hpp"

#include "adapters/crypto/secret_encoding.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

constexpr std::uint8_t token_version = 1;
constexpr std::size_t header_bytes = 3; ///< the version and the length of the URL
constexpr std::size_t fingerprint_bytes = 32;
constexpr std::size_t fixed_bytes = header_bytes + fingerprint_bytes + join_secret_bytes;
constexpr std::size_t token_text_bytes_max = (fixed_bytes + join_url_bytes_max) / 3 * 4 + 4;

error bad_token() {
  return field_error(errc::malformed, "token", "expected a join token as it was issued");
}

} // namespace

result<void> check_join_url(std::string_view url) {
  constexpr std::string_view scheme = "https://";
  const auto plain = [](char c) { return c > ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (!url.starts_with(scheme) || url.size() == scheme.size() || url.size() > join_url_bytes_max ||
      !std::all_of(url.begin(), url.end(), plain))
    return field_error(errc::invalid_argument, "url",
                       "expected an https URL of at most " + std::to_string(join_url_bytes_max) +
                           " bytes");
  return {};
}

result<std::string> join_token_text(const std::string& url,
                                    const crypto::sha256_digest& certificate, byte_view secret) {
  CUSTOS_CHECK(check_join_url(url));
  crypto::secret_bytes token(header_bytes + url.size() + fingerprint_bytes + secret.size());
  auto* p = token.writable_secret().data();
  *p++ = token_version;
  *p++ = static_cast<std::uint8_t>(url.size() >> 8U);
  *p++ = static_cast<std::uint8_t>(url.size());
  p = std::copy(url.begin(), url.end(), p);
  p = std::copy(certificate.begin(), certificate.end(), p);
  std::copy(secret.begin(), secret.end(), p);
  return crypto::base64url(token.reveal_secret());
}

result<join_token> parse_join_token(std::string_view text) {
  if (text.size() > token_text_bytes_max)
    return bad_token();
  const auto decoded = crypto::secret_from_base64url(crypto::secret_bytes(as_bytes(text)));
  if (!decoded || decoded->size() < fixed_bytes)
    return bad_token();
  const byte_view token = decoded->reveal_secret();
  if (token[0] != token_version)
    return field_error(errc::unsupported, "token", "expected a join token of version 1");
  const std::size_t url_bytes = std::size_t{token[1]} << 8U | token[2];
  if (token.size() != fixed_bytes + url_bytes)
    return bad_token();
  join_token out;
  out.url = as_text(token.subspan(header_bytes, url_bytes));
  const auto fingerprint = token.subspan(header_bytes + url_bytes, fingerprint_bytes);
  std::copy(fingerprint.begin(), fingerprint.end(), out.ca_fingerprint.begin());
  out.secret = crypto::secret_bytes(token.last(join_secret_bytes));
  if (!check_join_url(out.url))
    return bad_token();
  return out;
}

} // namespace custos::protocol
