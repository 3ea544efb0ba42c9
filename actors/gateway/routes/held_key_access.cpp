#include "actors/gateway/routes/held_key_access.hpp"

#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/keyprovider/register/lockout.hpp"

#include <map>

namespace custos::gateway {

namespace {

template <class Document>
result<Document> holdings_in(std::string_view body) {
  const auto document = json::parsed_object(body.empty() ? "{}" : body, admin_body_bytes_max);
  if (!document)
    return make_error(errc::invalid_argument, "expected a JSON object of at most 4 MiB");
  return protocol::decode<Document>(*document);
}

} // namespace

async<http::response> list_locked_holders(const node_ports& ports, const routed_request& r,
                                          const attestation::trust_source& trust) {
  CUSTOS_CO_TRY(const auto asked, holdings_in<protocol::host_holdings>(r.request.body));
  if (asked.hosts.empty())
    co_return field_error(errc::invalid_argument, "/hosts", "expected at least one host");
  r.records_itself(); // Nothing changes, and the coordinator asks every minute.
  const auto config = ports.config->load();
  const keyprovider::indexed_config current{config, trust.of(config)};
  std::map<std::vector<std::string>, std::vector<std::string>> hosts_by_providers;
  for (const auto& [host, keys] : asked.hosts)
    if (const auto record = ports.hosts->find(host))
      if (auto locked = keyprovider::locked_held_keys(*record, ports.hosts->finding_of(host).get(),
                                                      keys, current);
          !locked.empty())
        hosts_by_providers[std::move(locked)].push_back(host);
  protocol::effects_page out;
  for (auto& [providers, hosts] : hosts_by_providers) {
    auto& group = out.groups.emplace_back();
    group.effect.loses = providers;
    group.hosts = std::move(hosts);
  }
  co_return json_answer(protocol::encode(out));
}

result<std::vector<protocol::held_key>> held_keys_in(std::string_view body) {
  CUSTOS_TRY(auto asked, holdings_in<protocol::host_holding>(body));
  return std::move(asked.keys);
}

} // namespace custos::gateway
