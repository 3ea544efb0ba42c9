#pragma once
// The relying party's side of OpenID Connect Core 1.0, with the code flow and PKCE (RFC 7636).
// These functions make no calls.

#include "actors/coordinator/people/token_issuers.hpp"
#include "adapters/http/http.hpp"
#include "messages/protocol/sign_in.hpp"

namespace custos::coordinator {

/// The time that a person has at the provider.
inline constexpr std::int64_t sign_in_life_s = 15 * 60;

/// Fails with errc::invalid_argument unless the setting is complete and within its limits.
result<void> check_sign_in(const protocol::sign_in_setting& setting);

/// Returns a digest of the members that decide who gets which role, or an empty text without a
/// provider. A restore compares it with audit records, so it must never change for a setting.
std::string digest_of_sign_in(const protocol::sign_in_setting& setting);

/// The endpoints and abilities in a discovery document (OpenID Connect Discovery 1.0, 3).
struct openid_provider {
  std::string authorization_url, token_url, keys_url;
  std::string userinfo_url; ///< It may be empty.
  std::vector<std::string> scopes;
  bool takes_basic = true; ///< Otherwise the client's secret goes into the body.
};
std::string discovery_url_of(const std::string& issuer);
/// Reads the document at that URL. Fails if it is of another issuer, or has a URL without HTTPS.
result<openid_provider> read_discovery(const std::string& issuer, const boost::json::object& given);

/// The secrets of one sign-in. They are derived from the ticket, which only its browser has, so the
/// coordinator stores nothing for strangers.
struct sign_in_attempt {
  std::string ticket, redirect_url, state, nonce, verifier;
};
sign_in_attempt begin_attempt(byte_view key, const protocol::sign_in_setting& setting,
                              const std::string& redirect_url, std::int64_t now);
/// Returns the attempt again. Fails unless begin_attempt() has made this state with the same
/// arguments, within sign_in_life_s.
result<sign_in_attempt> resume_attempt(byte_view key, const protocol::sign_in_setting& setting,
                                       const std::string& redirect_url, const std::string& ticket,
                                       std::string_view state, std::int64_t now);

/// Returns the URL at which the person signs in.
std::string authorization_url(const protocol::sign_in_setting& setting,
                              const openid_provider& provider, const sign_in_attempt& attempt);
/// Returns the call that exchanges the code. `client_secret` is empty for a public client.
http::call token_request(const protocol::sign_in_setting& setting, const openid_provider& provider,
                         const sign_in_attempt& attempt, std::string_view code,
                         std::string_view client_secret);

/// Returns the claims of an ID token. Fails unless a key of `jwks` has signed it for this client
/// and this attempt, and it has a subject and has not expired.
result<boost::json::object> verify_id_token(const protocol::sign_in_setting& setting,
                                            const sign_in_attempt& attempt, std::string_view token,
                                            std::string_view jwks, std::int64_t now);
/// Returns whether the groups or the name must be fetched from the UserInfo endpoint.
bool needs_userinfo(const protocol::sign_in_setting& setting, const boost::json::object& claims);
/// Adds the claims that the ID token lacks. Fails if `userinfo` is about another subject.
result<void> add_userinfo(boost::json::object& claims, const boost::json::object& userinfo);

struct provider_person {
  std::string name; ///< As name_at() makes it.
  std::string subject;
  std::string role; ///< The highest that a group gives, as a word. It is empty if none does.
};
provider_person person_of_claims(const protocol::sign_in_setting& setting,
                                 const boost::json::object& claims);
/// Returns the refusal for a person without a role.
error lacks_group(const protocol::sign_in_setting& setting, const boost::json::object& claims);

} // namespace custos::coordinator
