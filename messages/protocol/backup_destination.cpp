#include "messages/protocol/backup_destination.hpp"

#include "adapters/http/http.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

constexpr std::string_view sftp_scheme = "sftp://";
constexpr std::string_view s3_scheme = "s3://";
constexpr std::size_t store_url_bytes_max = 500;

error bad_store_url(const std::string& what) {
  return field_error(errc::invalid_argument, "url",
                     what + ". Write sftp://USER@HOST/FOLDER or s3://BUCKET/FOLDER");
}

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return c < ' ' || c == 0x7F; });
}

} // namespace

bool is_store_url(std::string_view text) {
  return text.starts_with(sftp_scheme) || text.starts_with(s3_scheme);
}

result<store_address> parse_store_url(std::string_view url) {
  if (!is_store_url(url))
    return bad_store_url("this kind of URL is not supported");
  if (url.size() > store_url_bytes_max || has_control_character(url))
    return bad_store_url("the URL has a control character, or more than 500 bytes");
  store_address out{url.starts_with(sftp_scheme)};
  auto rest = url.substr(url.find("//") + 2);
  const auto authority = rest.substr(0, rest.find('/'));
  if (!out.is_sftp) {
    if (authority.empty() || authority.find_first_of("@: ") != std::string_view::npos)
      return bad_store_url("the URL does not begin with the name of a bucket");
    out.path = rest;
  } else {
    const auto at = authority.rfind('@');
    if (at == 0 || at == std::string_view::npos || authority.find(':') < at)
      return bad_store_url("the URL needs a user, and must not have a password");
    const auto server = authority.substr(at + 1);
    const bool has_port =
        server.find(':', server.starts_with('[') ? server.find(']') : 0) != std::string_view::npos;
    const auto parsed = http::parse_url("https://" + std::string(server) + (has_port ? "" : ":22"));
    if (!parsed || authority.size() == rest.size())
      return bad_store_url("the URL needs a host and an absolute folder");
    out = {true, std::string(authority.substr(0, at)), parsed->host, parsed->port,
           std::string(rest.substr(authority.size()))};
  }
  if (!out.path.ends_with('/'))
    out.path += '/';
  return out;
}

result<void> check_destination(const backup_destination& place) {
  CUSTOS_TRY(const auto address, parse_store_url(place.url));
  if (has_control_character(place.endpoint + place.region + place.access_key) ||
      place.secret.find('\0') != std::string::npos)
    return make_error(errc::invalid_argument, "a setting of the store has a control character");
  if (!place.endpoint.empty() && !place.endpoint.starts_with("https://") &&
      !place.endpoint.starts_with("http://"))
    return field_error(errc::invalid_argument, "endpoint", "expected https://HOST[:PORT]");
  if (place.secret.empty() || (!address.is_sftp && place.access_key.empty()))
    return field_error(errc::invalid_argument, "secret", "expected the credentials of the store");
  if (address.is_sftp && place.known_hosts.empty())
    return field_error(errc::invalid_argument, "--known-hosts",
                       "the keys of the SSH server are missing. Write them to a file with "
                       "`ssh-keyscan -p " +
                           std::to_string(address.port) + " " + address.host +
                           "`, and compare them with the server's");
  return {};
}

} // namespace custos::protocol
