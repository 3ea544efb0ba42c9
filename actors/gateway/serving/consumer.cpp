#include "actors/gateway/serving/consumer.hpp"

#include "actors/gateway/serving/authorization.hpp"
#include "actors/gateway/serving/claims.hpp"
#include "adapters/crypto/undated.hpp"
#include "adapters/jose/jose.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace {

std::string algorithm_of(crypto::key_type type) {
  if (type == crypto::key_type::p256)
    return "ES256";
  return type == crypto::key_type::p384 ? "ES384" : "RS256";
}

std::vector<jose::trusted_key> keys_of(const consumer_principal& who, crypto::unix_seconds now) {
  std::vector<jose::trusted_key> out;
  for (const auto& chain : who.chains) {
    const auto signing = crypto::certificate_from_der(chain.front());
    if (!signing || (!crypto::is_ten_year_anchor(*signing) &&
                     (now < signing->not_before() || now > signing->not_after())))
      continue;
    const auto key = signing->public_key();
    const auto kid = jose::thumbprint(key);
    // The key of two certificates, as of a renewed one, is still one key.
    if (kid && std::ranges::none_of(out, [&](const auto& k) { return k.kid == *kid; }))
      out.push_back({*kid, key, algorithm_of(key.type())});
  }
  return out;
}

bool is_bound_to(const boost::json::object& claims, const crypto::certificate& peer) {
  const auto* const cnf = claims.if_contains("cnf");
  if (!peer || cnf == nullptr || !cnf->is_object())
    return false;
  return text_claim(cnf->get_object(), "x5t#S256") == crypto::base64url(peer.fingerprint());
}

bool names(const boost::json::object& claims, const consumer_principal& who) {
  const auto subject = subject_of(who.principal, who.domain);
  const auto given = list_claim(claims, who.group ? "groups" : "sub");
  return std::ranges::find(given, subject) != given.end();
}

} // namespace

std::string subject_of(const std::string& name, const std::string& domain) {
  return name + "@" + domain;
}

result<std::string> consumer_of(const http::request& request, const config_snapshot& config,
                                crypto::unix_seconds now) {
  const auto token = credentials_of(request.header_value("Authorization"), "Bearer");
  if (!token)
    return field_error(errc::unauthenticated, "Authorization", "expected a bearer token");
  CUSTOS_TRY(const auto shown, jose::peek(*token));
  CUSTOS_TRY(const auto said, claims_of(shown.payload));
  const auto issuer = text_claim(said, "iss").value_or("");
  for (const auto& [id, who] : config.consumer_principals) {
    if (who.issuer != issuer)
      continue;
    CUSTOS_TRY(const auto verified,
               jose::verify_compact(*token, keys_of(who, now), consumer_token_type));
    CUSTOS_TRY(const auto claims, claims_of(verified.payload));
    CUSTOS_CHECK(check_claims(claims, consumer_audience, now));
    if (!names(claims, who))
      return bad_claim("token-subject", who.group ? "groups" : "sub",
                       "expected the principal that is configured for the issuer");
    if (!is_bound_to(claims, request.peer))
      return bad_claim("token-binding", "cnf",
                       "expected the client certificate of this connection (x5t#S256)");
    return text_claim(claims, "sub").value_or(subject_of(who.principal, who.domain));
  }
  return bad_claim("token-issuer", "iss", "expected the issuer of a consumer principal");
}

} // namespace custos::gateway
