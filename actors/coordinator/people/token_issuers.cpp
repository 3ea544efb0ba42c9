#include "actors/coordinator/people/token_issuers.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/gateway/serving/claims.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t claim_bytes_max = 1024;
constexpr std::size_t claim_values_max = 1024;

result<roles_by_name> roles_in(json::object& o, std::string_view name) {
  roles_by_name out;
  CUSTOS_TRY(auto given, o.optional_child(name));
  if (!given)
    return out;
  for (const auto& one : given->names()) {
    CUSTOS_TRY(out[one], read_texts(*given, one, claim_values_max, claim_bytes_max));
  }
  CUSTOS_CHECK(given->finish());
  return out;
}

result<void> read_text(json::object& o, std::string_view name, std::string& into) {
  CUSTOS_TRY(auto given, o.optional_string(name, claim_bytes_max));
  if (given)
    into = *std::move(given);
  return {};
}

result<void> read_key_source(json::object& o, token_issuer& out) {
  CUSTOS_TRY(auto jwks, o.optional_child("jwks"));
  if (jwks)
    out.jwks = jwks->text();
  CUSTOS_CHECK(read_text(o, "jwks_file", out.jwks_file));
  CUSTOS_CHECK(read_text(o, "jwks_url", out.jwks_url));
  CUSTOS_CHECK(read_text(o, "jwks_ca", out.jwks_ca));
  CUSTOS_CHECK(read_text(o, "certificates", out.certificates));
  const auto given = (out.jwks.empty() ? 0 : 1) + (out.jwks_file.empty() ? 0 : 1) +
                     (out.jwks_url.empty() ? 0 : 1) + (out.certificates.empty() ? 0 : 1);
  if (given != 1)
    return field_error(errc::invalid_argument, "/jwks",
                       "expected one of jwks, jwks_file, jwks_url and certificates");
  if (out.jwks_url.empty() != out.jwks_ca.empty())
    return field_error(errc::invalid_argument, "/jwks_ca",
                       "expected the file of the CA beside jwks_url, and only there");
  if (!out.jwks_url.empty() && !out.jwks_url.starts_with("https://"))
    return field_error(errc::invalid_argument, "/jwks_url", "expected https://");
  return {};
}

bool is_allowed(const token_issuer& issuer, const jose::trusted_key& key) {
  return std::find(issuer.algorithms.begin(), issuer.algorithms.end(), key.alg) !=
         issuer.algorithms.end();
}

/// The algorithm a key of this type signs with for this issuer; empty: none.
std::string algorithm_for(const token_issuer& issuer, crypto::key_type type) {
  for (const auto& alg : issuer.algorithms)
    if (jose::fits(alg, type))
      return alg;
  return {};
}

/// As a JWK says it; whether it is one is judged by whoever reads its key.
crypto::key_type key_type_of(const bj::object& jwk) {
  const auto says = [&jwk](const char* member, const char* value) {
    const auto* const v = jwk.if_contains(member);
    return v != nullptr && v->is_string() && v->get_string() == value;
  };
  if (says("kty", "RSA"))
    return crypto::key_type::rsa;
  return says("crv", "P-384") ? crypto::key_type::p384 : crypto::key_type::p256;
}

result<token_keys> only_allowed(const token_issuer& issuer, token_keys keys) {
  std::erase_if(keys, [&](const auto& key) { return !is_allowed(issuer, key); });
  if (keys.empty())
    return make_error(errc::invalid_argument,
                      "there is no key for an algorithm that the issuer may use");
  return keys;
}

void add_roles(const roles_by_name& map, const std::string& name, std::vector<std::string>& to) {
  if (const auto found = map.find(name); found != map.end())
    to.insert(to.end(), found->second.begin(), found->second.end());
}

} // namespace

/// An issuer need not say that a token is a JWT. What it signs for the same audience to tell of an
/// event, as a log-out, has a claim that others have not (RFC 8417, 2.2).
result<bj::object> signed_claims(std::string_view token, const token_keys& keys,
                                 std::string_view type) {
  const auto typ =
      type == usual_token_type ? jose::typ_member::optional : jose::typ_member::required;
  CUSTOS_TRY(const auto verified, jose::verify_compact(token, keys, type, typ));
  CUSTOS_TRY(const auto shown, jose::peek(token));
  CUSTOS_TRY(const auto header, json::parse_object(shown.header, jose::header_bytes_max));
  CUSTOS_TRY(auto claims, gateway::claims_of(verified.payload));
  if (!header.has("typ") && claims.contains("events"))
    return gateway::bad_claim("token-type", "events", "expected a token that names its bearer");
  return claims;
}

std::string name_at(const std::string& issuer, const std::string& person) {
  return person + " (" + issuer + ")";
}

bool is_name_at(const std::string& issuer, std::string_view name) {
  return !issuer.empty() && name.ends_with(name_at(issuer, ""));
}

result<token_issuer> read_token_issuer(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, issuer_document_bytes_max));
  token_issuer out;
  CUSTOS_TRY(out.issuer, o.string("issuer", claim_bytes_max));
  CUSTOS_TRY(out.audience, o.string("audience", claim_bytes_max));
  if (out.issuer.empty() || out.audience.empty())
    return field_error(errc::invalid_argument, out.issuer.empty() ? "/issuer" : "/audience",
                       "expected a text that is not empty");
  CUSTOS_CHECK(read_text(o, "type", out.type));
  CUSTOS_CHECK(read_text(o, "name_claim", out.name_claim));
  CUSTOS_CHECK(read_text(o, "groups_claim", out.groups_claim));
  CUSTOS_TRY(out.algorithms, read_texts(o, "algorithms", claim_values_max, claim_bytes_max, true));
  const auto& known = jose::signature_algorithms;
  for (const auto& alg : out.algorithms)
    if (std::find(known.begin(), known.end(), alg) == known.end())
      return field_error(errc::invalid_argument, "/algorithms",
                         "expected ES256, ES384, PS256 or RS256");
  if (out.algorithms.empty())
    out.algorithms = {"ES256", "ES384", "RS256", "PS256"};
  CUSTOS_TRY(out.group_roles, roles_in(o, "group_roles"));
  CUSTOS_TRY(out.user_roles, roles_in(o, "user_roles"));
  CUSTOS_CHECK(read_key_source(o, out));
  CUSTOS_CHECK(o.finish());
  return out;
}

result<token_keys> keys_of_jwks(const token_issuer& issuer, std::string_view jwks) {
  CUSTOS_TRY(auto set, json::parse_any(jwks, jose::jwks_bytes_max));
  auto* const root = set.if_object();
  auto* const keys = root == nullptr ? nullptr : root->if_contains("keys");
  if (keys != nullptr && keys->is_array())
    for (auto& key : keys->get_array())
      if (auto* const jwk = key.if_object(); jwk != nullptr && !jwk->contains("alg"))
        (*jwk)["alg"] = algorithm_for(issuer, key_type_of(*jwk));
  CUSTOS_TRY(auto trusted, jose::trusted_of_jwks(bj::serialize(set)));
  return only_allowed(issuer, std::move(trusted));
}

result<token_keys> keys_of_certificates(const token_issuer& issuer, std::string_view pem) {
  CUSTOS_TRY(const auto all, crypto::certificates_from_pem(as_bytes(pem)));
  token_keys out;
  for (const auto& one : all) {
    const auto key = one.public_key();
    const auto alg = algorithm_for(issuer, key.type());
    if (alg.empty())
      continue;
    CUSTOS_TRY(auto thumbprint, jose::thumbprint(key));
    out.push_back({std::move(thumbprint), key, alg});
    out.push_back({crypto::base64url(one.fingerprint()), key, alg});
  }
  return only_allowed(issuer, std::move(out));
}

result<std::shared_ptr<token_issuers>> token_issuers::create(std::vector<token_issuer> all) {
  std::set<std::string> names;
  for (const auto& one : all)
    if (!names.insert(one.issuer).second)
      return field_error(errc::invalid_argument, "/issuer",
                         "expected each issuer once: " + one.issuer);
  return std::shared_ptr<token_issuers>(new token_issuers(std::move(all)));
}

bool token_issuers::begin_read(std::size_t which, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  return keys_[which].begin(now);
}

std::int64_t token_issuers::end_read(std::size_t which, result<token_keys> keys, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  return keys_[which].end(std::move(keys), now);
}

result<std::shared_ptr<const token_keys>>
token_issuers::keys_for(std::size_t which, const std::string& kid, std::int64_t now) {
  bool begins = false;
  auto unread = make_error(errc::unavailable, "");
  {
    const std::lock_guard guard(mutex_);
    auto& keys = keys_[which];
    if (keys.can_judge(kid, now))
      return keys.known();
    begins = keys.begin_for_token(now);
    unread.retry_after_s = static_cast<std::uint32_t>(keys.retry_after_s(now));
  }
  if (begins)
    read_(which);
  unread.message = "the keys of " + all_[which].issuer + " have to be read: try again";
  return unread;
}

result<token_bearer> token_issuers::bearer_of(std::string_view token, std::int64_t now) {
  CUSTOS_TRY(const auto shown, jose::peek(token));
  CUSTOS_TRY(auto header, json::parse_object(shown.header, jose::header_bytes_max));
  CUSTOS_TRY(const auto said, gateway::claims_of(shown.payload));
  const auto by = gateway::text_claim(said, "iss").value_or("");
  const auto found = std::find_if(all_.begin(), all_.end(),
                                  [&by](const token_issuer& one) { return one.issuer == by; });
  if (found == all_.end())
    return gateway::bad_claim("token-issuer", "iss", "expected an issuer that is configured here");
  const auto kid = header.string("kid", jose::kid_bytes_max);
  CUSTOS_TRY(const auto keys, keys_for(static_cast<std::size_t>(found - all_.begin()),
                                       kid ? *kid : std::string(), now));
  CUSTOS_TRY(const auto claims, signed_claims(token, *keys, found->type));
  CUSTOS_CHECK(gateway::check_claims(claims, found->audience, now));
  const auto name = gateway::text_claim(claims, found->name_claim);
  if (!name || name->size() > claim_bytes_max)
    return gateway::bad_claim("token-subject", found->name_claim, "expected a name");
  token_bearer out{name_at(by, *name), {}};
  add_roles(found->user_roles, *name, out.roles);
  for (const auto& group : gateway::list_claim(claims, found->groups_claim))
    add_roles(found->group_roles, group, out.roles);
  return out;
}

} // namespace custos::coordinator
