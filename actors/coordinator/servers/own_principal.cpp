#include "actors/coordinator/servers/own_principal.hpp"

#include "actors/gateway/serving/consumer.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

result<own_principal> principal_of(std::string name, const http::tls_identity& signing,
                                   const crypto::certificate& connection) {
  own_principal out;
  out.name = std::move(name);
  out.domain = "custos.local";
  CUSTOS_TRY(const auto kid, jose::thumbprint(signing.private_key));
  out.issuer = "urn:custos:coordinator:" + kid;
  out.certificate_pem = signing.certificate_chain_pem;
  CUSTOS_TRY(out.signer,
             jose::signer_of(signing.private_key, "ES256", kid, gateway::consumer_token_type));
  out.connection = connection.fingerprint();
  out.connection_name = connection.common_name();
  return out;
}

bj::object json_of(const own_principal& p) {
  return {{"name", p.name},
          {"issuer", p.issuer},
          {"principal", bj::object{{"id", bj::object{{"name", p.name}, {"domain", p.domain}}},
                                   {"type", "STS_USER"}}},
          {"certificates",
           bj::array{bj::object{{"cert_chain", bj::array{bj::value(p.certificate_pem)}}}}}};
}

result<std::string> token_of(const own_principal& p, std::int64_t now) {
  const bj::object claims{{"iss", p.issuer},
                          {"sub", gateway::subject_of(p.name, p.domain)},
                          {"aud", gateway::consumer_audience},
                          {"iat", now},
                          {"exp", now + consumer_token_life_s},
                          {"cnf", bj::object{{"x5t#S256", crypto::base64url(p.connection)}}}};
  return jose::sign(p.signer, bj::serialize(claims));
}

} // namespace custos::coordinator
