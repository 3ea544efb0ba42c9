#include "actors/coordinator/people/openid.hpp"

#include "actors/coordinator/people/privileges.hpp"
#include "actors/gateway/serving/claims.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using protocol::sign_in_setting;

namespace {

constexpr std::size_t ticket_random_bytes = 32;
constexpr std::size_t person_bytes_max = 128;
constexpr std::size_t subject_bytes_max = 255; // OpenID Connect Core 1.0, 2
constexpr std::size_t further_scopes_max = 16;

bool is_https_url(const std::string& url) {
  return url.starts_with("https://") && url.size() <= protocol::sign_in_text_bytes_max &&
         http::parse_url(url).ok();
}

bool is_plain_text(const std::string& text) {
  return text.size() <= protocol::sign_in_text_bytes_max && text::printable(text) == text;
}

bool has_text(const std::vector<std::string>& all, std::string_view one) {
  return std::ranges::find(all, one) != all.end();
}

std::string groups_claim_of(const sign_in_setting& setting) {
  return setting.groups_claim.empty() ? "groups" : setting.groups_claim;
}

/// Returns the claims that may name a person, the best one first.
std::vector<std::string> name_claims_of(const sign_in_setting& setting) {
  if (!setting.name_claim.empty())
    return {setting.name_claim, "sub"};
  return {"preferred_username", "email", "sub"};
}

sign_in_attempt attempt_of(byte_view key, const sign_in_setting& setting,
                           const std::string& redirect_url, const std::string& ticket) {
  const auto input =
      bj::serialize(bj::array{setting.issuer, setting.client_id, redirect_url, ticket});
  const auto derive = [&](std::string_view purpose) {
    return crypto::base64url(crypto::hmac_sha256(key, {as_bytes(purpose), as_bytes(input)}));
  };
  return {ticket, redirect_url, derive("state"), derive("nonce"), derive("verifier")};
}

std::string form_of(std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  return text::joined(fields, "&", [](const auto& one) {
    return std::string(one.first) + "=" + http::percent_encoded(one.second);
  });
}

} // namespace

result<void> check_sign_in(const sign_in_setting& setting) {
  const auto bad = [](const char* field, const std::string& message) {
    return field_error(errc::invalid_argument, field, message);
  };
  if (!is_https_url(setting.issuer) || setting.issuer.find('?') != std::string::npos)
    return bad("/issuer", "expected the provider's issuer, which begins with https://, but found " +
                              text::printable(setting.issuer, person_bytes_max));
  if (setting.client_id.empty())
    return bad("/client_id", "expected the id under which the provider knows this site");
  if (setting.groups.empty() || setting.groups.size() > protocol::sign_in_groups_max)
    return bad("/groups", "expected 1 to " + std::to_string(protocol::sign_in_groups_max) +
                              " groups, each with a role");
  for (const auto& [group, role] : setting.groups)
    if (group.empty() || !is_plain_text(group) || role_of_word(role).empty())
      return bad("/groups", "expected a group with the role administrator, operator or auditor, "
                            "but found " +
                                text::printable(group + "=" + role, person_bytes_max));
  for (const auto* const one :
       {&setting.client_id, &setting.label, &setting.groups_claim, &setting.name_claim})
    if (!is_plain_text(*one))
      return bad("", "expected one line of at most 1,024 bytes, but found " +
                         text::printable(*one, person_bytes_max));
  if (setting.scopes.size() > further_scopes_max ||
      !std::ranges::all_of(setting.scopes, is_plain_text))
    return bad("/scopes", "expected at most 16 names of scopes");
  if (!setting.ca.empty() && !crypto::certificates_from_pem(as_bytes(setting.ca)))
    return bad("/ca", "expected certificates in PEM");
  return {};
}

std::string digest_of_sign_in(const protocol::sign_in_setting& setting) {
  constexpr std::size_t digest_bytes = 16;
  if (setting.issuer.empty())
    return "";
  boost::json::array parts{setting.issuer, setting.client_id, setting.ca, setting.groups_claim};
  for (const auto& [group, role] : setting.groups)
    parts.push_back(boost::json::array{group, role});
  const auto digest = crypto::sha256(as_bytes(boost::json::serialize(parts)));
  return crypto::hex(byte_view(digest).first(digest_bytes));
}

std::string discovery_url_of(const std::string& issuer) {
  return issuer.substr(0, issuer.find_last_not_of('/') + 1) + "/.well-known/openid-configuration";
}

result<openid_provider> read_discovery(const std::string& issuer, const bj::object& given) {
  const auto bad = [](const std::string& message) {
    return make_error(errc::invalid_argument, "the sign-in provider " + message);
  };
  if (const auto own = json::text_of(given, "issuer"); own != issuer)
    return bad("names its issuer \"" + text::printable(own, person_bytes_max) + "\", not \"" +
               issuer + "\". Give exactly that one to `custos sign-in set`");
  const auto methods = json::texts_of(given, "token_endpoint_auth_methods_supported");
  const openid_provider out{json::text_of(given, "authorization_endpoint"),
                            json::text_of(given, "token_endpoint"),
                            json::text_of(given, "jwks_uri"),
                            json::text_of(given, "userinfo_endpoint"),
                            json::texts_of(given, "scopes_supported"),
                            has_text(methods, "client_secret_basic") ||
                                !has_text(methods, "client_secret_post")};
  if (!is_https_url(out.authorization_url) || !is_https_url(out.token_url) ||
      !is_https_url(out.keys_url) || !(out.userinfo_url.empty() || is_https_url(out.userinfo_url)))
    return bad("lacks an endpoint, or has one without https://. Check " + discovery_url_of(issuer));
  if (const auto challenges = json::texts_of(given, "code_challenge_methods_supported");
      !challenges.empty() && !has_text(challenges, "S256"))
    return bad("does not offer PKCE with S256. Turn that on there");
  return out;
}

sign_in_attempt begin_attempt(byte_view key, const sign_in_setting& setting,
                              const std::string& redirect_url, std::int64_t now) {
  return attempt_of(key, setting, redirect_url,
                    std::to_string(now) + "." +
                        crypto::base64url(crypto::random_bytes(ticket_random_bytes)));
}

result<sign_in_attempt> resume_attempt(byte_view key, const sign_in_setting& setting,
                                       const std::string& redirect_url, const std::string& ticket,
                                       std::string_view state, std::int64_t now) {
  auto out = attempt_of(key, setting, redirect_url, ticket);
  const auto begun = text::number_of<std::int64_t>(ticket.substr(0, ticket.find('.')));
  if (!crypto::equal(as_bytes(out.state), as_bytes(state)) || !begun ||
      now - *begun > sign_in_life_s)
    return make_error(errc::unauthenticated,
                      "this sign-in took too long, was begun in another tab, or the server has "
                      "restarted. Sign in again");
  return out;
}

std::string authorization_url(const sign_in_setting& setting, const openid_provider& provider,
                              const sign_in_attempt& attempt) {
  std::vector<std::string> scopes{"openid"};
  // Some providers refuse a scope that they do not know, and only some know "groups".
  for (const std::string_view usual : {"profile", "email", "groups"})
    if (provider.scopes.empty() ? usual != "groups" : has_text(provider.scopes, usual))
      scopes.emplace_back(usual);
  for (const auto& one : setting.scopes)
    if (!has_text(scopes, one))
      scopes.push_back(one);
  const auto& url = provider.authorization_url;
  return url + (url.find('?') == std::string::npos ? "?" : "&") +
         form_of({{"response_type", "code"},
                  {"client_id", setting.client_id},
                  {"redirect_uri", attempt.redirect_url},
                  {"scope", text::joined(scopes, " ")},
                  {"state", attempt.state},
                  {"nonce", attempt.nonce},
                  {"code_challenge", crypto::base64url(crypto::sha256(as_bytes(attempt.verifier)))},
                  {"code_challenge_method", "S256"}});
}

http::call token_request(const sign_in_setting& setting, const openid_provider& provider,
                         const sign_in_attempt& attempt, std::string_view code,
                         std::string_view client_secret) {
  http::call out("POST", provider.token_url,
                 form_of({{"grant_type", "authorization_code"},
                          {"code", code},
                          {"redirect_uri", attempt.redirect_url},
                          {"code_verifier", attempt.verifier}}));
  out.content_type = "application/x-www-form-urlencoded";
  const crypto::wiped_text secret = http::percent_encoded(client_secret);
  if (!client_secret.empty() && provider.takes_basic) { // RFC 6749, 2.3.1
    crypto::wiped_text both(http::percent_encoded(setting.client_id));
    both.append(":").append(secret.view());
    out.headers.push_back({"Authorization", "Basic " + crypto::base64(as_bytes(both))});
    return out;
  }
  out.body.append("&").append(form_of({{"client_id", setting.client_id}}));
  if (!client_secret.empty())
    out.body.append("&client_secret=").append(secret.view());
  return out;
}

result<bj::object> verify_id_token(const sign_in_setting& setting, const sign_in_attempt& attempt,
                                   std::string_view token, std::string_view jwks,
                                   std::int64_t now) {
  token_issuer issuer;
  issuer.algorithms = {"ES256", "ES384", "RS256", "PS256"};
  CUSTOS_TRY(const auto keys, keys_of_jwks(issuer, jwks));
  CUSTOS_TRY(auto claims, signed_claims(token, keys));
  if (gateway::text_claim(claims, "iss") != setting.issuer)
    return gateway::bad_claim("token-issuer", "iss", "expected " + setting.issuer);
  CUSTOS_CHECK(gateway::check_claims(claims, setting.client_id, now));
  if ((claims.contains("azp") || gateway::list_claim(claims, "aud").size() > 1) &&
      gateway::text_claim(claims, "azp") != setting.client_id)
    return gateway::bad_claim("token-audience", "azp", "expected " + setting.client_id);
  if (gateway::text_claim(claims, "nonce") != attempt.nonce)
    return gateway::bad_claim("token-claims", "nonce", "expected that of this sign-in");
  if (const auto subject = gateway::text_claim(claims, "sub");
      !subject || subject->size() > subject_bytes_max)
    return gateway::bad_claim("token-subject", "sub", "expected 1 to 255 characters");
  return claims;
}

bool needs_userinfo(const sign_in_setting& setting, const bj::object& claims) {
  const auto names = name_claims_of(setting);
  return !claims.contains(groups_claim_of(setting)) ||
         std::none_of(names.begin(), names.end() - 1,
                      [&claims](const auto& one) { return claims.contains(one); });
}

result<void> add_userinfo(bj::object& claims, const bj::object& userinfo) {
  if (gateway::text_claim(userinfo, "sub") != gateway::text_claim(claims, "sub"))
    return make_error(errc::forbidden, "the provider's UserInfo is about another person than its "
                                       "ID token. Ask its administrator to check that");
  for (const auto& one : userinfo)
    claims.emplace(one.key(), one.value());
  return {};
}

provider_person person_of_claims(const sign_in_setting& setting, const bj::object& claims) {
  provider_person out{"", json::text_of(claims, "sub"), ""};
  for (const auto& claim : name_claims_of(setting))
    if (const auto name = gateway::text_claim(claims, claim); name && out.name.empty())
      out.name = name_at(setting.issuer, text::printable(*name, person_bytes_max));
  const auto groups = gateway::list_claim(claims, groups_claim_of(setting));
  for (const char* const role : {"auditor", "operator", "administrator"})
    for (const auto& one : setting.groups)
      if (one.role == role && has_text(groups, one.group))
        out.role = role;
  return out;
}

error lacks_group(const sign_in_setting& setting, const bj::object& claims) {
  constexpr std::size_t groups_bytes_max = 400;
  const auto claim = groups_claim_of(setting);
  const auto groups = text::joined(gateway::list_claim(claims, claim));
  if (!groups.empty())
    return make_error(errc::forbidden, "none of your groups has a role at this site. Ask an "
                                       "administrator, and name your groups: " +
                                           text::printable(groups, groups_bytes_max));
  if (json::object_of(claims, "_claim_names").contains(claim))
    return make_error(errc::forbidden, "you are in too many groups for the provider to send them. "
                                       "Ask its administrator to send only those for Custos");
  return make_error(errc::forbidden, "the provider has sent no groups for you in the claim \"" +
                                         claim + "\", so you have no role. Ask an administrator");
}

} // namespace custos::coordinator
