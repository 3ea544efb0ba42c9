// Routes with which a cluster replaces its own keys (docs/decisions/0053).

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "messages/protocol/key_list.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::gateway {

namespace {

constexpr std::size_t rekey_order_bytes_max = 1U << 20U;

boost::json::object shown_rekey(const node_ports& ports) {
  auto state = protocol::rekey_state_of(*ports.config->load());
  state.ca = ports.ca_pem;
  return protocol::encode(state);
}

async<http::response> begin_rekey(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(const auto body, json::parse_any(r.request.body, rekey_order_bytes_max));
  const auto order = protocol::decode<protocol::rekey_order>(json::object_in(body));
  r.records_itself();
  const auto begun = co_await ports.begin_rekey(order);
  ports.audit(record_of(r, "cluster.rekey", std::to_string(order.number)).ended(begun));
  CUSTOS_CO_CHECK(begun);
  co_return json_answer(shown_rekey(ports), 201);
}

async<http::response> finish_rekey(const node_ports& ports, const routed_request& r) {
  r.records_itself();
  const auto finished = co_await ports.finish_rekey();
  ports.audit(record_of(r, "cluster.finish_rekey").ended(finished));
  CUSTOS_CO_CHECK(finished);
  co_return json_answer(shown_rekey(ports));
}

/// The caller needs no proof: a grant is useless without the private key.
result<http::response> show_rekey_grant(const node_ports& ports, const routed_request& r) {
  const auto config = ports.config->load();
  if (const auto* const record = config->latest_rekey())
    for (const auto& grant : record->grants)
      if (grant.key_id == r.path.at("key"))
        return text_answer(grant.document);
  return make_error(errc::not_found, "the latest rekey has no certificate for this key");
}

} // namespace

void node_api::add_rekey_routes() {
  add("GET", protocol::rekey_path, access::auditor, "The state of the latest rekey",
      [this](const routed_request&) { return shown_rekey(ports_); });
  add_async("POST", protocol::rekey_path, access::administrator,
            "Replaces the cluster's own keys, which ends all certificates and tokens", begin_rekey,
            true);
  add_async("POST", protocol::rekey_finish_path, access::administrator,
            "Ends a rekey whose old primary keys are gone, and deletes the old data keys",
            finish_rekey, true);
  add("GET", std::string(protocol::rekey_grants_path) + "{key}", access::open,
      "The certificate that the latest rekey has issued for the key with this SHA-256 digest",
      [this](const routed_request& r) { return show_rekey_grant(ports_, r); });
}

} // namespace custos::gateway
