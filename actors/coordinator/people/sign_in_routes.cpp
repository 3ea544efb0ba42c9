#include "actors/coordinator/people/sign_in_routes.hpp"

#include "actors/audit/strangers.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/people/call_effects.hpp"
#include "actors/coordinator/people/openid.hpp"
#include "adapters/text/printable.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace custos::coordinator {

namespace bj = boost::json;
using protocol::sign_in_setting;

namespace {

/// No user can have this name, so the seal fits nothing else.
constexpr std::string_view client_secret_seal_name = "the secret of the sign-in client";
constexpr std::size_t provider_code_bytes_max = 8192;
constexpr std::size_t provider_error_bytes_max = 200;

/// Returns the provider's answer. Fails with errc::unavailable unless it is a JSON object with the
/// status 200, except that a refusal of OAuth is errc::forbidden.
async<bj::object> ask_provider(const rooms& in, const sign_in_setting& setting,
                               http::call request) {
  const auto url = request.url;
  request.headers.push_back({"Accept", "application/json"});
  const auto begin = [&](auto done) {
    in.access.call_provider(setting.ca, std::move(request), std::move(done));
  };
  const auto answer = co_await awaited<result<http::response>>(in, begin);
  if (!answer)
    co_return make_error(errc::unavailable, "the sign-in provider cannot be reached at " + url +
                                                ": " + answer.failure().message);
  auto document = json::parsed_object(answer->body);
  if (document && answer->status == 200)
    co_return *std::move(document);
  if (document && answer->status < 500 && !json::text_of(*document, "error").empty())
    co_return make_error(errc::forbidden,
                         "the sign-in provider has refused: " +
                             text::printable(json::text_of(*document, "error") + " " +
                                                 json::text_of(*document, "error_description"),
                                             provider_error_bytes_max));
  co_return make_error(errc::unavailable, "the sign-in provider has sent no usable answer at " +
                                              url + ": HTTP status " +
                                              std::to_string(answer->status));
}

async<openid_provider> discover(const rooms& in, const sign_in_setting& setting) {
  http::call get("GET", discovery_url_of(setting.issuer));
  CUSTOS_CO_TRY(const auto document, co_await ask_provider(in, setting, std::move(get)));
  co_return read_discovery(setting.issuer, document);
}

error no_sign_in() {
  return make_error(errc::not_found, "this site has no sign-in provider. An administrator can name "
                                     "one with `custos sign-in set`");
}

std::string label_of(const sign_in_setting& setting) {
  const auto url = http::parse_url(setting.issuer);
  return setting.label.empty() && url ? url->host : setting.label;
}

// ---- the setting --------------------------------------------------------------------------------

/// Returns the tokens that the provider's people have made, by id.
std::map<std::string, host_token> tokens_of_provider_people(const rooms& in) {
  const auto issuer = in.known->recovery().sign_in.issuer;
  auto out = in.joining->tokens->list(in.now());
  std::erase_if(out, [&](const auto& one) { return !is_name_at(issuer, one.second.creator); });
  return out;
}

/// Ends the sessions of the provider's people, and the tokens that they have made.
result<void> end_provider_access(const rooms& in) {
  in.access.sessions->close_where(&login_session::is_from_provider);
  for (const auto& [id, token] : tokens_of_provider_people(in))
    CUSTOS_CHECK(in.joining->tokens->revoke(id));
  return {};
}

/// Returns what needs consent if the provider's people are logged out.
std::vector<std::string> effects_of_logging_out(const rooms& in) {
  std::vector<std::string> out;
  if (std::ranges::any_of(tokens_of_provider_people(in), [](const auto& one) {
        return one.second.used_by.size() < one.second.uses;
      }))
    out.emplace_back("The unused tokens and invitations of the provider's people end.");
  return out;
}

result<void> confirm_sign_in(const rooms& in, const call& c, sign_in_setting next,
                             const std::string& sealed) {
  const auto stored = in.known->recovery();
  if (stored.sign_in.issuer.empty())
    return {};
  auto effects = effects_of_logging_out(in);
  next.label = stored.sign_in.label;
  if (next.issuer.empty())
    effects.push_back("Nobody can sign in at " + stored.sign_in.issuer +
                      " any more, and the site forgets the setting and its secret.");
  else if (next != stored.sign_in || sealed != stored.sealed_client_secret)
    effects.push_back("This replaces the whole setting for " + stored.sign_in.issuer +
                      ", which decides who gets in with which role.");
  return require_consent_to_all(c, effects);
}

async<> log_out_provider_people(const rooms& in, call& c) {
  CUSTOS_CO_CHECK(require_consent_to_all(c, effects_of_logging_out(in)));
  if (tokens_of_provider_people(in).empty() &&
      in.access.sessions->list(&login_session::is_from_provider, in.now()).empty())
    note_no_change(c);
  co_return end_provider_access(in);
}

async<> replace_sign_in(const rooms& in, call& c, sign_in_setting next, std::string sealed) {
  CUSTOS_CO_CHECK(confirm_sign_in(in, c, next, sealed));
  const auto recorded = [](sign_in_setting one) {
    one.ca = one.ca.empty() ? "" : crypto::hex(crypto::sha256(as_bytes(one.ca)));
    auto out = protocol::encode(one);
    auto& by_role = out["groups"].emplace_object();
    for (const auto& [group, role] : one.groups)
      by_role.emplace(role, bj::array_kind).first->value().get_array().emplace_back(group);
    return bj::serialize(out);
  };
  if (!next.issuer.empty()) // It comes first, because a record that is too long loses its end.
    c.note_change("digest", nullptr, bj::string(digest_of_sign_in(next)));
  c.note_changes(audit::difference(recorded(in.known->recovery().sign_in), recorded(next)));
  CUSTOS_CO_CHECK(end_provider_access(in));
  co_return in.known->change_recovery([&](recovery_setting& setting) {
    setting.sign_in = next;
    setting.sealed_client_secret = sealed;
  });
}

async<> set_sign_in(const rooms& in, call& c) {
  auto body = json::parse_secret_object(c.request.body, protocol::sign_in_bytes_max);
  c.request.body.clear();
  CUSTOS_CO_CHECK(body);
  CUSTOS_CO_TRY(const auto provider, body->child("provider"));
  const auto next = protocol::decode<sign_in_setting>(
      json::parsed_object(provider.text()).value_or(bj::object()));
  CUSTOS_CO_CHECK(check_sign_in(next));
  c.about.object = next.issuer;
  std::string sealed;
  if (body->has("client_secret")) {
    CUSTOS_CO_TRY(const auto secret,
                  body->secret_string("client_secret", protocol::sign_in_text_bytes_max));
    if (!in.seals.can_seal())
      co_return make_error(errc::unsupported, "this coordinator has no key to seal a secret with");
    CUSTOS_CO_TRY(sealed, in.seals.seal(client_secret_seal_name, secret.reveal_secret()));
  }
  // Equal secrets have equal seals.
  if (const auto stored = in.known->recovery();
      stored.sign_in == next && stored.sealed_client_secret == sealed) {
    note_no_change(c);
    co_return result<void>();
  }
  CUSTOS_CO_CHECK(co_await discover(in, next));
  // The caller may have been removed while the provider was answering.
  CUSTOS_CO_CHECK(callers(in.anchors, in.principals, in.access).who(c.request, in.now()));
  co_return co_await replace_sign_in(in, c, next, std::move(sealed));
}

bj::object show_sign_in(const rooms& in) {
  const auto stored = in.known->recovery();
  bj::array people;
  for (const auto& one : in.access.sessions->list(&login_session::is_from_provider, in.now()))
    people.push_back(
        bj::object{{"name", one.user},
                   {"role", word_of_privileges(in.access.users->may({one.origin.role}))},
                   {"since", timestamp(one.created)}});
  return {
      {"provider", stored.sign_in.issuer.empty() ? bj::value() : protocol::encode(stored.sign_in)},
      {"has_client_secret", !stored.sealed_client_secret.empty()},
      {"sessions", std::move(people)}};
}

// ---- signing in ---------------------------------------------------------------------------------

async<reply> begin_sign_in(const rooms& in, call& c, byte_view key) {
  CUSTOS_CO_TRY(auto body, take_secret_body(c));
  CUSTOS_CO_TRY(const auto redirect_url,
                body.string("redirect_url", protocol::sign_in_text_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  const auto setting = in.known->recovery().sign_in;
  if (setting.issuer.empty())
    co_return no_sign_in();
  CUSTOS_CO_TRY(const auto provider, co_await discover(in, setting));
  const auto attempt = begin_attempt(key, setting, redirect_url, in.now());
  co_return bj::object{{"url", authorization_url(setting, provider, attempt)},
                       {"ticket", attempt.ticket}};
}

result<crypto::secret_bytes> client_secret_of(const rooms& in, const recovery_setting& stored) {
  if (stored.sealed_client_secret.empty())
    return crypto::secret_bytes();
  auto secret = in.seals.open(client_secret_seal_name, stored.sealed_client_secret);
  if (!secret)
    return make_error(errc::unavailable,
                      "the site has lost the key to its secret for the sign-in "
                      "provider. An administrator must repeat `custos sign-in set`");
  return secret;
}

/// Exchanges the code, and returns the verified claims about the person.
async<bj::object> claims_for_code(const rooms& in, const recovery_setting& stored,
                                  const sign_in_attempt& attempt, const std::string& code) {
  const auto& setting = stored.sign_in;
  CUSTOS_CO_TRY(const auto secret, client_secret_of(in, stored));
  CUSTOS_CO_TRY(const auto provider, co_await discover(in, setting));
  auto exchange = token_request(setting, provider, attempt, code, as_text(secret.reveal_secret()));
  CUSTOS_CO_TRY(const auto tokens, co_await ask_provider(in, setting, std::move(exchange)));
  http::call get_keys("GET", provider.keys_url);
  CUSTOS_CO_TRY(const auto keys, co_await ask_provider(in, setting, std::move(get_keys)));
  auto claims = verify_id_token(setting, attempt, json::text_of(tokens, "id_token"),
                                bj::serialize(keys), in.now());
  if (!claims)
    co_return make_error(errc::forbidden, "the provider's ID token is not valid (" +
                                              claims.failure().field + ": " +
                                              claims.failure().message +
                                              "). An administrator should check it and the clocks");
  if (provider.userinfo_url.empty() || !needs_userinfo(setting, *claims))
    co_return claims;
  http::call get_person("GET", provider.userinfo_url);
  get_person.headers.push_back(
      {"Authorization", "Bearer " + text::printable_ascii(json::text_of(tokens, "access_token"))});
  CUSTOS_CO_TRY(const auto userinfo, co_await ask_provider(in, setting, std::move(get_person)));
  CUSTOS_CO_CHECK(add_userinfo(*claims, userinfo));
  co_return claims;
}

/// Returns the id of a new session. `about` gets the person as soon as the provider has vouched.
async<std::string> finish_sign_in(const rooms& in, call& c, byte_view key, audit_record& about) {
  CUSTOS_CO_TRY(auto body, take_secret_body(c));
  constexpr auto text_max = protocol::sign_in_text_bytes_max;
  CUSTOS_CO_TRY(const auto redirect_url, body.string("redirect_url", text_max));
  CUSTOS_CO_TRY(const auto ticket, body.string("ticket", text_max));
  CUSTOS_CO_TRY(const auto state, body.string("state", text_max));
  CUSTOS_CO_TRY(const auto code, body.string("code", provider_code_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  const auto stored = in.known->recovery();
  if (stored.sign_in.issuer.empty())
    co_return no_sign_in();
  CUSTOS_CO_TRY(const auto attempt,
                resume_attempt(key, stored.sign_in, redirect_url, ticket, state, in.now()));
  CUSTOS_CO_TRY(const auto claims, co_await claims_for_code(in, stored, attempt, code));
  const auto person = person_of_claims(stored.sign_in, claims);
  about.actor = about.object = person.name;
  about.detail = "subject " + text::printable(person.subject) + ", role " + person.role;
  if (person.role.empty())
    co_return lacks_group(stored.sign_in, claims);
  auto origin = origin_of(c.request);
  origin.subject = person.subject;
  origin.role = role_of_word(person.role);
  // A change of the setting ends sessions on the actor, so none can slip in between.
  const auto open = [&]() -> result<std::string> {
    if (in.known->recovery().sign_in != stored.sign_in)
      return make_error(errc::forbidden, "the site's sign-in has just changed. Sign in again");
    return in.access.sessions->open(person.name, in.now(), origin);
  };
  co_return co_await hand_to_actor(in, open);
}

} // namespace

result<void> seal_client_secret_again(const rooms& in) {
  const auto stored = in.known->recovery().sealed_client_secret;
  const auto secret = in.seals.open(client_secret_seal_name, stored);
  if (!secret) // There is none, or the next sign-in reports that it does not open.
    return {};
  CUSTOS_TRY(const auto sealed, in.seals.seal(client_secret_seal_name, secret->reveal_secret()));
  return in.known->change_recovery(
      [&sealed](auto& setting) { setting.sealed_client_secret = sealed; });
}

void add_sign_in_operations(operations& to, const rooms& in) {
  const std::string path = "/custos/v1/sign-in";
  to.read({"GET", path, "", privilege::read_users,
           "Shows the OpenID Connect provider, the roles of its groups, and who is signed in"},
          [&in](call&) -> async<reply> { co_return show_sign_in(in); });
  to.act({"PUT", path, "custos:SignIn.set", privilege::manage_users,
          "Sets the OpenID Connect provider, and ends the sessions and tokens of its people"},
         [&in](call& c) { return set_sign_in(in, c); });
  to.act({"DELETE", path, "custos:SignIn.remove", privilege::manage_users,
          "Removes the provider, and ends the sessions and tokens of its people"},
         [&in](call& c) -> async<> {
           if (in.known->recovery().sign_in.issuer.empty())
             co_return no_sign_in();
           co_return co_await replace_sign_in(in, c, sign_in_setting(), std::string());
         });
  to.act({"DELETE", path + "/sessions", "custos:SignIn.logOut", privilege::manage_users,
          "Ends the sessions and tokens of everyone who has signed in through the provider"},
         [&in](call& c) { return log_out_provider_people(in, c); });
  to.read({"GET", path + "/offer", "", judges_callers,
           "Shows the provider's name for the login page, which is empty if there is no provider"},
          [&in](call&) -> async<reply> {
            co_return bj::object{{"label", label_of(in.known->recovery().sign_in)}};
          });
  constexpr std::size_t key_bytes = 32;
  const auto key = std::make_shared<const crypto::secret_bytes>(crypto::random_secret(key_bytes));
  to.read({"POST", path + "/attempts", "", judges_callers,
           "Returns the URL at which a person signs in, and a ticket for the browser to keep"},
          [&in, key](call& c) { return begin_sign_in(in, c, key->reveal_secret()); });
  to.read({"POST", path + "/sessions", "", judges_callers,
           "Starts a session for that ticket and the provider's code", 201},
          [&in, key](call& c) -> async<reply> {
            audit_record about{c.principal, c.request.remote, "session.create", "", "", ""};
            const auto id = co_await finish_sign_in(in, c, key->reveal_secret(), about);
            in.audit(about.ended(id));
            CUSTOS_CO_CHECK(id);
            co_return reply(*id);
          });
}

} // namespace custos::coordinator
