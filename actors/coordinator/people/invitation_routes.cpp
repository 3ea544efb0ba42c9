// Routes with which a login token is accepted in a browser, for a password and a second factor.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/people/administrator_routes.hpp"
#include "actors/coordinator/people/token_creators.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/join_token.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t invitation_chars_max = 1024;

/// Returns the secret in the member "token".
result<crypto::secret_bytes> read_invitation_secret(json::object& body) {
  CUSTOS_TRY(const auto text, body.secret_string("token", invitation_chars_max));
  auto token = protocol::parse_join_token(as_text(text.reveal_secret()));
  if (!token)
    return make_error(errc::malformed, "this link is incomplete. Copy the whole link, or ask for a "
                                       "new invitation");
  return std::move(token->secret);
}

/// Returns the token if accepting it may succeed.
result<host_token> usable_invitation(const rooms& in, byte_view secret) {
  auto token = in.joining->tokens->find_invitation(secret, in.now());
  if (!token)
    return make_error(errc::forbidden, "this invitation was used, has expired or was revoked. If "
                                       "you have accepted it, log in. Otherwise ask for a new one");
  // An earlier release stored no creator, and kept a name's other tokens when it removed the name.
  if (token->creator.empty())
    return make_error(errc::forbidden, "this invitation is from an earlier release, and works "
                                       "only with `custos login`. Ask for a new one");
  if (const auto user = in.access.users->user(token->administrator); user && !user->has_login)
    return make_error(errc::already_exists,
                      "another user is named " + user->name +
                          " already. Log in with that password, or ask for an invitation under "
                          "another name");
  CUSTOS_CHECK(current_limits(in.access, {.cluster = token->cluster,
                                          .administrator = token->administrator,
                                          .creator = token->creator,
                                          .limits = token->limits}));
  return *std::move(token);
}

async<reply> show_invitation(const rooms& in, call& c) {
  CUSTOS_CO_TRY(auto body, take_secret_body(c));
  CUSTOS_CO_TRY(const auto secret, read_invitation_secret(body));
  CUSTOS_CO_CHECK(body.finish());
  CUSTOS_CO_TRY(const auto token, usable_invitation(in, secret.reveal_secret()));
  co_return bj::object{{"name", token.administrator},
                       {"role", token.limits.role},
                       {"site", token.cluster},
                       {"invited_by", token.creator},
                       {"expires", timestamp(token.expires)}};
}

async<> create_account(const rooms& in, call& c, const host_token& token, byte_view secret,
                       const crypto::sha256_digest& use, local_user user) {
  CUSTOS_CO_CHECK(in.joining->tokens->save_uses());
  CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(token.cluster));
  CUSTOS_CO_TRY(const auto person, person_with_role(user.name, token.limits.role));
  c.note_change("role", nullptr, bj::string(token.limits.role));
  c.note_change("invited_by", nullptr, bj::string(token.creator));
  CUSTOS_CO_CHECK(co_await add_person_without_key(in, nodes, person));
  // Removing the person or the creator meanwhile has revoked the token.
  if (!in.joining->tokens->has_use(secret, use))
    co_return make_error(errc::forbidden, "this invitation was revoked. Ask for a new one");
  // A person without a key can be invited again, so another link could take the account over.
  CUSTOS_CO_CHECK(in.joining->tokens->revoke_all_of(user.name));
  CUSTOS_CO_CHECK(remove_password_of_login(in, user.name));
  co_return in.access.users->add(std::move(user));
}

/// The invitation stays usable after a wrong code or a short password, and while nodes are away.
async<reply> accept_invitation(const rooms& in, call& c) {
  CUSTOS_CO_TRY(auto body, take_secret_body(c));
  CUSTOS_CO_TRY(const auto given, read_invitation_secret(body));
  const auto secret = given.reveal_secret();
  CUSTOS_CO_CHECK(usable_invitation(in, secret));
  CUSTOS_CO_TRY(const auto password, body.secret_string("password", password_bytes_max));
  CUSTOS_CO_CHECK(check_new_password(password.reveal_secret()));
  if (!body.has("code"))
    co_return field_error(errc::invalid_argument, "/code", "expected a first code of the secret");
  CUSTOS_CO_TRY(auto factor, read_new_factor(body, in.now()));
  CUSTOS_CO_CHECK(body.finish());
  CUSTOS_CO_TRY(auto record, co_await make_password_record(in, password));
  // Another call may have used the invitation while the password was waiting.
  CUSTOS_CO_TRY(const auto token, usable_invitation(in, secret));
  const auto use = crypto::sha256(record.salt);
  const auto now = in.now();
  CUSTOS_CO_CHECK(in.joining->tokens->redeem(secret, use, now, token_kind::administrator));
  c.about.actor = "token:" + token_id(secret);
  c.about.object = token.administrator;
  local_user user{token.administrator, {}, std::move(record), now, now, true, std::move(factor)};
  if (const auto made = co_await create_account(in, c, token, secret, use, std::move(user));
      !made) {
    CUSTOS_CO_CHECK(in.joining->tokens->give_back(secret, use));
    auto why = made.failure();
    if (why.code == errc::unavailable || why.code == errc::timeout)
      why.message = "the servers cannot store this now, so try again in a minute: " + why.message;
    co_return why;
  }
  CUSTOS_CO_TRY(const auto id,
                in.access.sessions->open(token.administrator, in.now(), origin_of(c.request)));
  co_return reply(id);
}

} // namespace

void add_invitation_operations(operations& to, const rooms& in) {
  const std::string path = "/custos/v1/invitations";
  to.consult({"POST", path + "/lookups", "", judges_callers,
              "Shows the name and the role that a login token gives, without using it"},
             [&in](call& c) { return show_invitation(in, c); });
  to.act({"POST", path, "custos:Administrators.accept", judges_callers,
          "Uses a login token for a password and a second factor, and starts a session", 201},
         [&in](call& c) { return accept_invitation(in, c); });
}

} // namespace custos::coordinator
