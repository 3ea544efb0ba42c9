#include "actors/coordinator/services/service_documents.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/host/services.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t hostname_bytes_max = 253;
constexpr std::size_t filter_values_max = 1000;
constexpr std::size_t id_chars = 32;

} // namespace

std::string to_string(service_type type) {
  return type == service_type::attestation ? "attestation" : "kms";
}

result<network_address> read_address(json::object o) {
  network_address a;
  CUSTOS_TRY(a.hostname, o.string("hostname", hostname_bytes_max));
  CUSTOS_TRY(const auto port, o.optional_integer("port", 1, 65535));
  a.port = static_cast<std::uint16_t>(port.value_or(443));
  CUSTOS_CHECK(o.finish());
  return a;
}

bj::object address_json(const network_address& a) {
  return {{"hostname", a.hostname}, {"port", a.port}};
}

std::string to_string(const network_address& a) {
  return text::host_and_port(a.hostname, a.port);
}

network_address address_of(const used_service& s) {
  return {s.hostname, s.port};
}

result<service_info> read_service(std::string_view body, service_type type) {
  CUSTOS_TRY(auto spec, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(auto used, host::read_used_service(spec));
  service_info s;
  s.type = type;
  s.hostname = std::move(used.hostname);
  s.port = used.port;
  s.trusted_ca = std::move(used.trusted_ca);
  s.group = std::move(used.group);
  CUSTOS_TRY(s.trust_authority_cluster, spec.string("trust_authority_cluster", text_bytes_max));
  CUSTOS_CHECK(spec.finish());
  s.id = service_id(type, {s.hostname, s.port});
  return s;
}

std::string service_id(service_type type, const network_address& address) {
  const auto name = to_string(type) + " " + to_string(address);
  return crypto::hex(crypto::sha256(as_bytes(name))).substr(0, id_chars);
}

bj::object service_summary(const service_info& s) {
  return {{"service", s.id},
          {"address", address_json({s.hostname, s.port})},
          {"group", s.group},
          {"trust_authority_cluster", s.trust_authority_cluster}};
}

bj::object service_details(const service_info& s) {
  auto out = host::service_object(used_by_hosts(s));
  out.erase("service");
  out["trusted_ca"] = bj::value(out.at("trusted_CA")); // as vCenter 9.0 spells it
  out["trust_authority_cluster"] = s.trust_authority_cluster;
  return out;
}

bool service_filter::takes(const service_info& s) const {
  return lets_pass(services, s.id) && lets_pass(addresses, {s.hostname, s.port}) &&
         lets_pass(groups, s.group) && lets_pass(clusters, s.trust_authority_cluster);
}

result<std::vector<network_address>> read_addresses(json::object& o) {
  std::vector<network_address> out;
  CUSTOS_TRY(const auto items, o.array("address", filter_values_max, true));
  for (const auto& item : items) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(auto address, read_address(std::move(one)));
    out.push_back(std::move(address));
  }
  return out;
}

result<service_filter> read_service_filter(std::string_view body) {
  service_filter f;
  CUSTOS_TRY(auto o, filter_body(body));
  CUSTOS_TRY(f.services, read_texts(o, "services", filter_values_max, text_bytes_max, true));
  CUSTOS_TRY(f.addresses, read_addresses(o));
  CUSTOS_TRY(f.groups, read_texts(o, "group", filter_values_max, text_bytes_max, true));
  CUSTOS_TRY(f.clusters,
             read_texts(o, "trust_authority_cluster", filter_values_max, text_bytes_max, true));
  CUSTOS_CHECK(o.finish());
  return f;
}

bj::array summaries_of(const std::vector<service_info>& services, const service_filter& filter) {
  bj::array out;
  for (const auto& s : services)
    if (filter.takes(s))
      out.push_back(service_summary(s));
  return out;
}

used_service used_by_hosts(const service_info& s) {
  return {s.id, s.hostname, s.port, s.trusted_ca, s.group};
}

} // namespace custos::coordinator
