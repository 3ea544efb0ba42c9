#include "messages/protocol/host/services.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/http/http.hpp"
#include "adapters/retry/back_off.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <tuple>

namespace custos::host {

namespace bj = boost::json;

namespace {

constexpr std::size_t service_name_bytes_max = 128;
constexpr std::size_t hostname_bytes_max = 253;
constexpr std::size_t group_bytes_max = 512;
constexpr std::size_t pem_bytes_max = 65536;
constexpr std::size_t certificates_max = 16;
constexpr std::size_t services_bytes_max = 1U << 20U;
constexpr std::size_t fingerprint_bytes_max = 64;
constexpr std::uint32_t back_off_s_max = 300;
/// However long a token says it lives: what a node answers is not trusted to keep a host from
/// attesting.
constexpr std::int64_t refresh_life_s_max = 30LL * 24 * 3600;

bool is_hostname(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return text::is_name_character(c) || c == ':';
  });
}

auto address_of(const used_service& s) {
  return std::tie(s.hostname, s.port);
}

/// One certificate an element, each as OpenSSL writes it: equal anchors are equal texts.
result<std::vector<std::string>> read_chain(json::object& chain) {
  std::vector<std::string> out;
  CUSTOS_TRY(const auto items, chain.array("cert_chain", certificates_max));
  for (std::size_t i = 0; i < items.size(); ++i) {
    CUSTOS_TRY(const auto pem, items[i].as_string(pem_bytes_max));
    const auto parsed = crypto::certificates_from_pem(as_bytes(pem));
    if (!parsed)
      return field_error(errc::invalid_argument, chain.path() + "/cert_chain/" + std::to_string(i),
                         parsed.failure().message);
    for (const auto& one : *parsed)
      out.push_back(one.pem());
  }
  if (out.empty())
    return field_error(errc::invalid_argument, chain.path() + "/cert_chain",
                       "expected at least one certificate");
  if (out.size() > certificates_max)
    return field_error(errc::too_large, chain.path() + "/cert_chain",
                       "expected at most 16 certificates");
  CUSTOS_CHECK(chain.finish());
  return out;
}

result<std::optional<std::vector<used_service>>> read_list(json::object& o, std::string_view name) {
  if (!o.has(name))
    return std::optional<std::vector<used_service>>{};
  CUSTOS_TRY(const auto items, o.array(name, services_max));
  std::vector<used_service> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(auto s, read_used_service(one));
    CUSTOS_TRY(auto id, one.optional_string("service", service_name_bytes_max));
    s.service = std::move(id).value_or("");
    CUSTOS_CHECK(one.optional_string("fingerprint", fingerprint_bytes_max));
    CUSTOS_CHECK(one.finish());
    out.push_back(std::move(s));
  }
  std::sort(out.begin(), out.end(),
            [](const auto& a, const auto& b) { return address_of(a) < address_of(b); });
  const auto twice = std::adjacent_find(out.begin(), out.end(), [](const auto& a, const auto& b) {
    return address_of(a) == address_of(b);
  });
  if (twice != out.end())
    return field_error(errc::invalid_argument, "/" + std::string(name),
                       "expected every address once: " + url_of(*twice));
  return std::optional(std::move(out));
}

bj::array array_of(const std::vector<used_service>& list) {
  bj::array out;
  for (const auto& s : list)
    out.push_back(service_object(s));
  return out;
}

std::string hash_of(const bj::value& v) {
  return crypto::hex(crypto::sha256(as_bytes(json::canonical(v))));
}

} // namespace

std::string url_of(const used_service& s) {
  const bool v6 = s.hostname.find(':') != std::string::npos;
  return "https://" + (v6 ? "[" + s.hostname + "]" : s.hostname) +
         (s.port == 443 ? "" : ":" + std::to_string(s.port));
}

result<used_service> read_used_service(json::object& o) {
  used_service s;
  CUSTOS_TRY(auto address, o.child("address"));
  CUSTOS_TRY(s.hostname, address.string("hostname", hostname_bytes_max));
  CUSTOS_TRY(const auto port, address.optional_integer("port", 1, 65535));
  s.port = static_cast<std::uint16_t>(port.value_or(443));
  const auto url = http::parse_url(url_of(s));
  if (!is_hostname(s.hostname) || !url || url->host != s.hostname)
    return field_error(errc::invalid_argument, address.path() + "/hostname",
                       "expected a host name or an IP address");
  CUSTOS_CHECK(address.finish());
  CUSTOS_TRY(auto respelled, o.optional_child("trusted_ca")); // by vCenter 9.0
  CUSTOS_TRY(auto chain, o.child(respelled && !o.has("trusted_CA") ? "trusted_ca" : "trusted_CA"));
  if (respelled && respelled->text() != chain.text())
    return field_error(errc::invalid_argument, respelled->path(),
                       "expected the same as trusted_CA, or only one of the two");
  CUSTOS_TRY(s.trusted_ca, read_chain(chain));
  CUSTOS_TRY(s.group, o.string("group", group_bytes_max));
  return s;
}

bj::object service_object(const used_service& s) {
  return {{"service", s.service},
          {"address", bj::object{{"hostname", s.hostname}, {"port", s.port}}},
          {"trusted_CA", bj::object{{"cert_chain", bj::value_from(s.trusted_ca)}}},
          {"group", s.group}};
}

result<apply_host_services> read_apply(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, services_bytes_max));
  apply_host_services a;
  CUSTOS_TRY(a.coordinator, o.string("coordinator", service_name_bytes_max));
  CUSTOS_TRY(const auto revision, o.integer("revision", 0, INT64_MAX));
  a.revision = static_cast<std::uint64_t>(revision);
  CUSTOS_TRY(a.attestation, read_list(o, "attestation"));
  CUSTOS_TRY(a.kms, read_list(o, "kms"));
  CUSTOS_CHECK(o.optional_string("fingerprint", fingerprint_bytes_max));
  for (const auto* passed_over : {"since", "applications"})
    CUSTOS_CHECK(o.optional_integer(passed_over, 0, INT64_MAX));
  CUSTOS_CHECK(o.finish());
  return a;
}

result<host_services> read_services(std::string_view document) {
  CUSTOS_TRY(auto a, read_apply(document));
  return host_services{std::move(a.coordinator), a.revision,
                       std::move(a.attestation).value_or(std::vector<used_service>{}),
                       std::move(a.kms).value_or(std::vector<used_service>{})};
}

std::string apply_document(const apply_host_services& a) {
  bj::object out{{"coordinator", a.coordinator}, {"revision", a.revision}};
  if (a.attestation)
    out["attestation"] = array_of(*a.attestation);
  if (a.kms)
    out["kms"] = array_of(*a.kms);
  return json::canonical(out);
}

std::string services_document(const host_services& s) {
  return apply_document({s.coordinator, s.revision, s.attestation, s.kms});
}

std::string fingerprint_of(const used_service& s) {
  return hash_of(service_object(s));
}

std::string services_fingerprint(const host_services& s) {
  return hash_of(bj::object{{"attestation", array_of(s.attestation)}, {"kms", array_of(s.kms)}});
}

std::int64_t refresh_at(std::int64_t now, std::int64_t expires, std::uint8_t jitter) {
  const auto life = expires <= now ? 1 : std::min(expires - now, refresh_life_s_max);
  return now + std::max<std::int64_t>(life * 3 / 4 - life * jitter / 2560, 1);
}

std::uint32_t back_off_s(std::uint32_t failures, std::uint8_t jitter) {
  const auto full = retry::back_off(failures, 1U, back_off_s_max);
  return std::max(1U, full - full * jitter / 512);
}

} // namespace custos::host
