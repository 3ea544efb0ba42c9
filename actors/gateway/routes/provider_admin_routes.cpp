// Routes of the node API about the key servers of a provider and the trust between both.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/routes/provider_report.hpp"
#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

async<http::response> new_client_certificate(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
  CUSTOS_CO_TRY(const auto csr, body.optional_boolean("csr"));
  CUSTOS_CO_CHECK(body.finish());
  const make_client_certificate wanted{r.path.at("provider"), csr.value_or(false), r.principal};
  CUSTOS_CO_TRY(const auto made, co_await ports.call<client_certificate_made>(wanted));
  co_return json_answer(
      bj::object{{"pem", made.pem},
                 {"sealed_client_private_key", crypto::base64url(made.sealed_private_key)}});
}

async<http::response> new_primary_key(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
  CUSTOS_CO_TRY(const auto name, body.string("name", object_name_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  const create_primary_key wanted{r.path.at("provider"), name, false, r.principal};
  ports.audit(record_of(r, "provider.create_primary_key", wanted.provider, "asked", name));
  CUSTOS_CO_TRY(const auto created, co_await ports.call<kmip::key_created>(wanted));
  co_return json_answer(bj::object{{"primary_key_id", created.unique_identifier}}, 201);
}

async<http::response> show_peer_certificates(const node_ports& ports, const routed_request& r) {
  const get_peer_certificates wanted{r.path.at("provider")};
  CUSTOS_CO_TRY(const auto list, co_await ports.call<std::vector<peer_certificate>>(wanted));
  bj::array out;
  for (const auto& c : list)
    out.push_back(bj::object{{"server", c.server}, {"pem", c.pem}, {"error", c.error}});
  co_return json_answer(bj::object{{"peer_certificates", std::move(out)}});
}

async<http::response> show_provider(const node_ports& ports, const routed_request& r) {
  const get_provider_status wanted{r.path.at("provider")};
  CUSTOS_CO_TRY(const auto report, co_await ports.call<provider_status_report>(wanted));
  co_return json_answer(json_of(report));
}

} // namespace

void node_api::add_provider_admin_routes() {
  const std::string base = "/keys/v1/admin/providers/{provider}";
  add_async("POST", base + "/client-certificate", access::administrator,
            "Creates a client key pair, and returns the private key sealed",
            new_client_certificate);
  add_async("POST", base + "/primary-key", access::administrator,
            "Creates and activates an AES-256 key on the key server", new_primary_key);
  add_async("GET", base + "/peer-certificates", access::auditor,
            "The certificates that the key servers currently send", show_peer_certificates);
  add_async("GET", base + "/status", access::auditor,
            "The health of the key servers, and whether they and this node trust each other",
            show_provider);
}

} // namespace custos::gateway
