// Routes of the node API about the key servers of a provider and the trust between both.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/routes/provider_report.hpp"
#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

void node_api::add_provider_admin_routes() {
  const std::string base = "/keys/v1/admin/providers/{provider}";
  add("POST", base + "/client-certificate", access::administrator,
      "Makes a client key pair; the private key is answered sealed",
      [this](const routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
        CUSTOS_TRY(const auto csr, body.optional_boolean("csr"));
        CUSTOS_CHECK(body.finish());
        return ask(make_client_certificate{r.path.at("provider"), csr.value_or(false)},
                   answer_with<client_certificate_made>(respond, [](const auto& made) {
                     return bj::object{
                         {"pem", made.pem},
                         {"sealed_client_private_key", crypto::base64url(made.sealed_private_key)}};
                   }));
      });
  add("POST", base + "/primary-key", access::administrator,
      "Creates and activates an AES-256 key on the key server",
      [this](const routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
        CUSTOS_TRY(auto name, body.string("name", object_name_bytes_max));
        CUSTOS_CHECK(body.finish());
        const auto& provider = r.path.at("provider");
        ports_.audit(record_of(r, "provider.create_primary_key", provider, "asked", name));
        return ask(
            create_primary_key{provider, std::move(name)},
            answer_with<kmip::key_created>(respond, [](const auto& created) {
              return json_answer(bj::object{{"primary_key_id", created.unique_identifier}}, 201);
            }));
      });
  add("GET", base + "/peer-certificates", access::auditor, "What the key servers present now",
      [this](const routed_request& r, const http::responder& respond) {
        return ask(
            get_peer_certificates{r.path.at("provider")},
            answer_with<std::vector<peer_certificate>>(respond, [](const auto& list) {
              bj::array out;
              for (const auto& c : list)
                out.push_back(bj::object{{"server", c.server}, {"pem", c.pem}, {"error", c.error}});
              return bj::object{{"peer_certificates", std::move(out)}};
            }));
      });
  add("GET", base + "/status", access::auditor,
      "Health of the key servers, both halves of the trust",
      [this](const routed_request& r, const http::responder& respond) {
        return ask(get_provider_status{r.path.at("provider")},
                   answer_with<provider_status_report>(
                       respond, [](const auto& report) { return json_of(report); }));
      });
}

} // namespace custos::gateway
