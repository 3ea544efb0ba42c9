#include "adapters/http/message.hpp"

#include "adapters/http/query.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <boost/beast/core/string.hpp>

namespace custos::http::internal {

namespace {

/// Octets of the head of most answers.
constexpr std::size_t head_bytes_usual = 256;

/// Percent-decoding (RFC 3986, 2.1); only a query has '+' as a space, and encoded slashes.
result<std::string> decode(std::string_view text, bool is_query, std::string_view field) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    if (c == '%') {
      const int high = i + 2 < text.size() ? text::hex_value(text[i + 1]) : -1;
      const int low = i + 2 < text.size() ? text::hex_value(text[i + 2]) : -1;
      if (high < 0 || low < 0)
        return field_error(errc::malformed, std::string(field),
                           "expected two hexadecimal digits behind %");
      c = static_cast<char>(high * 16 + low);
      i += 2;
      if (c == '/' && !is_query)
        return field_error(errc::malformed, std::string(field), "expected no encoded slash");
    } else if (c == '+' && is_query) {
      c = ' ';
    }
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f)
      return field_error(errc::malformed, std::string(field), "expected no control characters");
    out.push_back(c);
  }
  return out;
}

result<void> read_query(std::string_view text, request& out) {
  std::size_t values = 0;
  while (!text.empty()) {
    const auto end = text.find('&');
    const auto pair = text.substr(0, end);
    text = end == std::string_view::npos ? std::string_view{} : text.substr(end + 1);
    if (pair.empty())
      continue;
    const auto equals = pair.find('=');
    CUSTOS_TRY(auto name, decode(pair.substr(0, equals), true, "query"));
    CUSTOS_TRY(auto value, decode(equals == std::string_view::npos ? "" : pair.substr(equals + 1),
                                  true, "query"));
    if (values++ == query_values_max)
      return field_error(errc::too_large, "query", "expected at most 64 parameters");
    const auto [at, first] = out.query.emplace(std::move(name), value);
    if (!first && out.method != "GET")
      return field_error(errc::malformed, "query", "expected each parameter once");
    if (!first)
      at->second.append(1, between_values).append(value);
  }
  return {};
}

/// Characters of a host and its port (RFC 3986, 3.2.2 and 3.2.3); user names have no place there
/// (RFC 9110, 4.2.4).
bool is_authority(std::string_view text) {
  constexpr std::string_view marks = "-._~%!$&'()*+,;=:[]";
  return std::all_of(text.begin(), text.end(), [&](char c) {
    return text::is_letter_or_digit(c) || marks.find(c) != std::string_view::npos;
  });
}

/// RFC 9112, 3.2.
result<void> check_host(const beast_request& message) {
  const auto hosts = message.count(beast_http::field::host);
  if (hosts > 1 || (hosts == 0 && message.version() >= 11) ||
      !is_authority(message[beast_http::field::host]))
    return field_error(errc::malformed, "Host", "expected one host, with its port or without");
  return {};
}

/// A target in absolute-form becomes a path, and its host takes the place of the field's (RFC 9112,
/// 3.2.2).
result<void> to_origin_form(beast_request& message) {
  const std::string_view target(message.target().data(), message.target().size());
  if (target.starts_with('/'))
    return {};
  for (const std::string_view scheme : {"http://", "https://"}) {
    // The iequals of Beast 1.81 reads one byte past texts that differ only in case.
    if (text::lower_case(target.substr(0, scheme.size())) != scheme)
      continue;
    const auto rest = target.substr(scheme.size());
    const auto end = std::min(rest.find_first_of("/?"), rest.size());
    const std::string host(rest.substr(0, end));
    if (host.empty() || !is_authority(host))
      return field_error(errc::malformed, "path", "expected a host behind " + std::string(scheme));
    const auto path = std::string(rest.substr(end));
    message.set(beast_http::field::host, host);
    message.target(path.starts_with('/') ? path : "/" + path);
    break;
  }
  return {};
}

} // namespace

result<std::string> decode_path(std::string_view path) {
  if (path.empty() || path.front() != '/')
    return field_error(errc::malformed, "path", "expected a path that starts with /");
  CUSTOS_TRY(auto decoded, decode(path, false, "path"));
  std::string_view rest(decoded);
  while (!rest.empty()) {
    rest.remove_prefix(1);
    const auto end = rest.find('/');
    const auto segment = rest.substr(0, end);
    if (segment == "." || segment == ".." || (segment.empty() && end != std::string_view::npos))
      return field_error(errc::malformed, "path", "expected no empty, . or .. segments");
    rest = end == std::string_view::npos ? std::string_view{} : rest.substr(end);
  }
  return decoded;
}

void limit(request_parser& parser, const server_options& options) {
  parser.header_limit(static_cast<std::uint32_t>(options.header_bytes_max));
  parser.body_limit(options.body_bytes_max);
}

bool may_parse(const request_parser& parser, std::size_t octets) {
  constexpr std::size_t last_chunk_bytes_min = 5;
  const bool chunks = parser.is_header_done() && parser.chunked();
  return octets >= (chunks ? last_chunk_bytes_min : 1);
}

result<request> to_request(beast_request&& message) {
  request out;
  const auto method = message.method_string();
  out.method.assign(method.data(), method.size());
  if (message.target().size() > target_bytes_max)
    return field_error(errc::too_large, "path", "expected at most 8192 bytes");
  CUSTOS_CHECK(check_host(message));
  CUSTOS_CHECK(to_origin_form(message));
  const std::string_view target(message.target().data(), message.target().size());
  if (target == whole_server && message.method() == beast_http::verb::options) {
    out.path = target;
  } else {
    const auto mark = target.find('?');
    CUSTOS_TRY(out.path, decode_path(target.substr(0, mark)));
    if (mark != std::string_view::npos)
      CUSTOS_CHECK(read_query(target.substr(mark + 1), out));
  }
  for (const auto& field : message)
    out.headers.push_back({std::string(field.name_string()), std::string(field.value())});
  out.body = crypto::wiped_text(std::move(message.body()));
  return out;
}

error parse_failure(const boost::system::error_code& failed) {
  if (failed == beast_http::error::body_limit)
    return field_error(errc::too_large, "body", "the body is larger than the limit");
  if (failed == beast_http::error::header_limit)
    return field_error(errc::too_large, "headers", "the header fields are larger than the limit");
  return make_error(errc::malformed, "expected an HTTP/1.1 request: " + failed.message());
}

std::string head_of(const response& r, unsigned version, bool keep_alive) {
  const bool no_content = r.status == 204; // RFC 9110, 8.6: then there is no length either
  const auto reason = beast_http::obsolete_reason(static_cast<beast_http::status>(r.status));
  const auto is_cache_control = [](const header& h) {
    return boost::beast::iequals(h.name, "Cache-Control");
  };
  std::string out;
  out.reserve(head_bytes_usual);
  const auto add = [&out](std::string_view name, std::string_view value) {
    out.append(name).append(": ").append(value).append("\r\n");
  };
  out.append(version == 10 ? "HTTP/1.0 " : "HTTP/1.1 ");
  out.append(std::to_string(r.status)).append(" ");
  out.append(reason.data(), reason.size()).append("\r\n");
  if (!r.content_type.empty() && !no_content)
    add("Content-Type", r.content_type);
  if (std::none_of(r.headers.begin(), r.headers.end(), is_cache_control))
    add("Cache-Control", "no-store");
  for (const auto& h : r.headers)
    add(h.name, h.value);
  if (keep_alive == (version == 10)) // RFC 9112, 9.3: what is not the version's own way is said
    add("Connection", keep_alive ? "keep-alive" : "close");
  if (!no_content && !r.stream) // RFC 9112, 6.3: a body without length ends with the connection
    add("Content-Length", std::to_string(r.body.size()));
  out.append("\r\n");
  return out;
}

} // namespace custos::http::internal

namespace custos::http {

result<void> add_parameters(request& to, std::string_view query) {
  return internal::read_query(query, to);
}

} // namespace custos::http
