#include "messages/protocol/join_token.hpp"

#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/octets/fields.hpp"
#include "adapters/octets/octets.hpp"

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
  const auto token =
      concatenate_secret({encode_number<1>(token_version), encode_number<2>(url.size()),
                          as_bytes(url), certificate, secret});
  return crypto::base64url(token.reveal_secret());
}

result<join_token> parse_join_token(std::string_view text) {
  if (text.size() > token_text_bytes_max)
    return bad_token();
  const auto decoded = crypto::secret_from_base64url(crypto::secret_bytes(as_bytes(text)));
  if (!decoded || decoded->size() < fixed_bytes)
    return bad_token();
  octet_reader in(decoded->reveal_secret());
  if (in.number(1) != token_version)
    return field_error(errc::unsupported, "token", "expected a join token of version 1");
  join_token out;
  in(sized<std::uint16_t>(out.url), out.ca_fingerprint);
  out.secret = crypto::secret_bytes(in.take(join_secret_bytes));
  if (!in.finish() || !check_join_url(out.url))
    return bad_token();
  return out;
}

std::string join_token_id(byte_view secret) {
  constexpr std::size_t id_chars = 16;
  return crypto::hex(crypto::sha256(secret)).substr(0, id_chars);
}

} // namespace custos::protocol
