// Routes of the node API that everybody may read.

#include "actors/gateway/node_api.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

void node_api::add_well_known_routes() {
  add("GET", "/.well-known/jwks.json", access::open, "Keys that verify our tokens (RFC 7517)",
      [this](const routed_request&) {
        auto r = text_answer(ports_.keys->jwks());
        // Shorter than a new key is published before it signs (token_key_lead_s).
        r.headers.push_back({"Cache-Control", "public, max-age=120"});
        return r;
      });
  add("GET", "/.well-known/openid-configuration", access::open,
      "OpenID discovery for relying parties", [this](const routed_request&) {
        auto algorithms = ports_.keys->token_algorithms();
        // OpenID Connect Discovery 1.0, 3 wants it of every issuer, and libraries refuse one
        // without; `custos token rotate` makes a key for it.
        if (std::ranges::find(algorithms, "RS256") == algorithms.end())
          algorithms.emplace_back("RS256");
        return bj::object{{"issuer", ports_.issuer},
                          {"jwks_uri", ports_.issuer + "/.well-known/jwks.json"},
                          // Where tokens are granted. Nobody signs in there with a browser, so
                          // there is neither a code nor a token endpoint.
                          {"authorization_endpoint", ports_.issuer + "/attestation/v1/tokens"},
                          {"grant_types_supported", bj::array{"implicit"}},
                          {"response_types_supported", bj::array{"id_token"}},
                          {"subject_types_supported", bj::array{"public"}},
                          {"id_token_signing_alg_values_supported",
                           bj::array(algorithms.begin(), algorithms.end())}};
      });
  add("GET", "/cluster/v1/machine", access::open, "Whether this server needs a key to start",
      [this](const routed_request&) {
        return bj::object{{"has_bound_root", ports_.has_bound_root()}};
      });
  add("GET", "/openapi.json", access::open, "The OpenAPI document of this API",
      [this](const routed_request&) { return router_.openapi("Custos node"); });
  add("GET", "/cluster/v1/ca.pem", access::open, "The cluster's certificate authority",
      [this](const routed_request&) {
        auto r = text_answer(ports_.ca_pem);
        r.content_type = "application/x-pem-file";
        return r;
      });
}

} // namespace custos::gateway
