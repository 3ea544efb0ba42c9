#include "adapters/http/http.hpp"
#include "adapters/json/cause.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "messages/causes.hpp"

#include <strings.h>

namespace custos::http {

namespace {

constexpr std::string_view error_prefix = "urn:custos:error:";
constexpr std::string_view check_prefix = "urn:custos:check:";
constexpr std::size_t problem_bytes_max = 65536;

/// For answers that are no problem documents of ours: of proxies, of other servers.
constexpr std::array<std::pair<unsigned, errc>, 15> codes_of_statuses{
    {{400, errc::invalid_argument},
     {401, errc::unauthenticated},
     {403, errc::forbidden},
     {404, errc::not_found},
     {405, errc::method_not_allowed},
     {408, errc::timeout},
     {409, errc::already_exists},
     {412, errc::revision_conflict},
     {413, errc::too_large},
     {415, errc::unsupported_media_type},
     {422, errc::unsupported},
     {429, errc::rate_limited},
     {502, errc::io_failure},
     {503, errc::unavailable},
     {504, errc::timeout}}};

errc errc_of_status(unsigned status) {
  for (const auto& [known, code] : codes_of_statuses)
    if (known == status)
      return code;
  return errc::internal;
}

std::optional<errc> errc_named(std::string_view name) {
  for (unsigned i = 1; i <= static_cast<unsigned>(errc::internal); ++i)
    if (to_string(static_cast<errc>(i)) == name)
      return static_cast<errc>(i);
  return std::nullopt;
}

std::optional<std::uint32_t> number_member(const boost::json::object& o, std::string_view name) {
  const auto* const v = o.if_contains(name);
  const auto* const n = v == nullptr ? nullptr : v->if_int64();
  if (n == nullptr || *n < 0 || *n > 0xFFFFFFFFLL)
    return std::nullopt;
  return static_cast<std::uint32_t>(*n);
}

/// What the resource would take instead (RFC 9110, 11.6.1; RFC 6750, 3). TLS client certificates
/// have no registered scheme; clients pass over schemes that they do not know.
std::string_view challenge_of(const error& e) {
  if (e.code == errc::token_invalid)
    return R"(Bearer realm="custos", error="invalid_token")";
  return e.field == "client certificate" ? R"(ClientCertificate realm="custos")"
                                         : R"(Bearer realm="custos")";
}

} // namespace

std::string_view request::header_value(std::string_view name) const {
  for (const auto& h : headers)
    if (h.name.size() == name.size() && strncasecmp(h.name.data(), name.data(), name.size()) == 0)
      return h.value;
  return {};
}

response problem(const error& e) {
  boost::json::object body;
  body["type"] = e.check.empty() ? std::string(error_prefix) + std::string(to_string(e.code))
                                 : std::string(check_prefix) + e.check;
  body["title"] = title_of(e.code);
  body["status"] = http_status_of(e.code);
  body["detail"] = e.message;
  body["code"] = to_string(e.code);
  if (!e.field.empty())
    body["field"] = e.field;
  if (e.pcr)
    body["pcr"] = *e.pcr;
  if (e.event)
    body["event"] = *e.event;
  if (e.retryable)
    body["retryable"] = true;
  json::set_cause(body, "cause", stated_cause_of(e));
  response r;
  r.status = http_status_of(e.code);
  r.content_type = "application/problem+json";
  r.body = boost::json::serialize(body);
  if (r.status == 401)
    r.headers.push_back({"WWW-Authenticate", std::string(challenge_of(e))});
  if (e.retry_after_s)
    r.headers.push_back({"Retry-After", std::to_string(*e.retry_after_s)});
  else if (r.status == 503)
    r.headers.push_back({"Retry-After", "1"});
  return r;
}

error error_of(const response& r) {
  error e = make_error(errc_of_status(r.status),
                       "the service answered with HTTP status " + std::to_string(r.status));
  const auto parsed = json::parse_any(r.body, problem_bytes_max);
  if (parsed && parsed->is_object()) {
    const auto& o = parsed->get_object();
    if (const auto named = errc_named(json::text_of(o, "code")))
      e.code = *named;
    if (auto detail = json::text_of(o, "detail"); !detail.empty())
      e.message = std::move(detail);
    e.field = json::text_of(o, "field");
    const auto type = json::text_of(o, "type");
    if (type.rfind(check_prefix, 0) == 0)
      e.check = type.substr(check_prefix.size());
    e.pcr = number_member(o, "pcr");
    e.event = number_member(o, "event");
    const auto* const retryable = o.if_contains("retryable");
    e.retryable = retryable != nullptr && retryable->is_bool() && retryable->get_bool();
    e = with_received_cause(std::move(e), json::cause_in(o, "cause"));
  }
  for (const auto& h : r.headers) {
    std::uint32_t seconds = 0;
    if (h.name.size() == 11 && strcasecmp(h.name.c_str(), "Retry-After") == 0 &&
        std::from_chars(h.value.data(), h.value.data() + h.value.size(), seconds).ec == std::errc{})
      e.retry_after_s = seconds;
  }
  return e;
}

result<url> parse_url(std::string_view text) {
  const auto bad = [&](const char* what) {
    return field_error(errc::invalid_argument, "url",
                       std::string("expected https://host[:port][/path]: ") + what);
  };
  url out;
  const auto scheme = text.find("://");
  if (scheme == std::string_view::npos)
    return bad("there is no scheme");
  out.scheme = text.substr(0, scheme);
  text.remove_prefix(scheme + 3);
  if (out.scheme != "https" && out.scheme != "http")
    return bad("the scheme is another one");
  out.port = out.scheme == "https" ? 443 : 80;
  const auto slash = text.find('/');
  auto authority = text.substr(0, slash);
  out.path = slash == std::string_view::npos ? "/" : std::string(text.substr(slash));
  for (const char c : out.path)
    if (c <= ' ' || c == '\x7f' || c == '#')
      return bad("the path has a character that must be encoded");
  auto colon = authority.rfind(':');
  if (!authority.empty() && authority.front() == '[') {
    const auto end = authority.find(']');
    if (end == std::string_view::npos)
      return bad("the IPv6 address is not closed");
    out.host = authority.substr(1, end - 1);
    colon =
        end + 1 < authority.size() && authority[end + 1] == ':' ? end + 1 : std::string_view::npos;
  } else {
    out.host = authority.substr(0, colon);
  }
  if (colon != std::string_view::npos) {
    out.port = text::number_of<std::uint16_t>(authority.substr(colon + 1)).value_or(0);
    if (out.port == 0)
      return bad("the port is no number from 1 to 65535");
  }
  if (out.host.empty() || out.host.size() > 253)
    return bad("there is no host");
  for (const char c : out.host)
    if (c <= ' ' || c == '@' || c == '\x7f')
      return bad("the host has a character that is not allowed");
  if (out.scheme == "http" && out.host != "127.0.0.1" && out.host != "localhost" &&
      out.host != "::1")
    return bad("plain HTTP is for loopback only");
  return out;
}

} // namespace custos::http
