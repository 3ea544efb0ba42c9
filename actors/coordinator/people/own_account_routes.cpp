// Routes with which people look after their own account: its password, second factor and sessions.

#include "actors/audit/strangers.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "messages/causes.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// The caller, as far as a password or the sign-in provider is concerned.
struct own_account {
  std::optional<login_session> current;
  std::optional<local_user> user;

  [[nodiscard]] bool owns(const login_session& one) const {
    if (current && current->is_from_provider())
      return one.origin.subject == current->origin.subject;
    return user && one.user == user->name;
  }
};

own_account account_of(const rooms& in, const call& c) {
  own_account out{in.access.sessions->find(c.request.header_value(session_header), in.now()), {}};
  // A certificate does not own a separate user of the same name.
  if (auto user = in.access.users->user(c.principal); user && (out.current || user->has_login))
    out.user = *std::move(user);
  return out;
}

bj::object show_account(const rooms& in, const call& c) {
  const auto account = account_of(in, c);
  auto sessions = in.access.sessions->list(
      [&account](const login_session& one) { return account.owns(one); }, in.now());
  std::ranges::sort(sessions, std::greater(), &login_session::used);
  bj::array rows;
  for (const auto& one : sessions)
    rows.push_back(
        bj::object{{"id", one.handle},
                   {"address", one.origin.address},
                   {"browser", one.origin.browser},
                   {"created_time", timestamp(one.created)},
                   {"last_accessed_time", timestamp(one.used)},
                   {"is_current", account.current && account.current->handle == one.handle}});
  return {{"has_password", account.user.has_value()},
          {"has_second_factor", account.user && account.user->factor},
          {"is_from_provider", account.current && account.current->is_from_provider()},
          {"sessions", std::move(rows)}};
}

async<reply> end_own_session(const rooms& in, call& c) {
  const auto account = account_of(in, c);
  const auto handle = c.at("session");
  if (in.access.sessions->close_where(
          [&](const login_session& one) { return account.owns(one) && one.handle == handle; }) == 0)
    co_return no_such_object("session", "this session has ended already, or is not yours");
  in.audit(
      {audit::actor_of_person(c.principal), c.request.remote, "session.delete", handle, "ok", ""});
  co_return reply();
}

struct new_credentials {
  std::optional<crypto::secret_bytes> password;
  std::optional<second_factor> factor;
};

result<new_credentials> take_new_credentials(call& c, std::int64_t now) {
  CUSTOS_TRY(auto body, take_secret_body(c));
  new_credentials out;
  if (body.has("password") || !body.has("secret")) {
    CUSTOS_TRY(auto password, body.secret_string("password", password_bytes_max));
    CUSTOS_CHECK(check_new_password(password.reveal_secret()));
    out.password = std::move(password);
  }
  if (body.has("secret")) {
    if (!body.has("code"))
      return field_error(errc::invalid_argument, "/code",
                         "expected a first code of the new secret");
    CUSTOS_TRY(out.factor, read_new_factor(body, now));
  }
  CUSTOS_CHECK(body.finish());
  return out;
}

/// Stores the credentials of the user whose password has just opened the session `proof`.
async<> store_credentials(const rooms& in, call& c, const std::string& proof,
                          const new_credentials& given) {
  auto& users = *in.access.users;
  CUSTOS_CO_TRY(const auto user, users.user(c.principal));
  // Otherwise a stolen password could give itself the factor that opens the backups.
  if (!user.factor && requires_code(in))
    co_return make_error(errc::forbidden, "this site requires a second factor for such changes, "
                                          "and you have none. Ask an administrator to set one");
  auto record = result<password_record>(user.password);
  if (given.password)
    record = co_await make_password_record(in, *given.password);
  CUSTOS_CO_CHECK(record);
  if (!in.access.sessions->find(proof, in.now()))
    co_return make_error(errc::forbidden, "your account was changed meanwhile. Log in again");
  // An invitation for a person without a key replaces these credentials, and a thief may have made
  // one.
  for (const auto& [id, token] : in.joining->tokens->list(in.now()))
    if (token.administrator == user.name ||
        (!token.administrator.empty() && token.creator == user.name))
      CUSTOS_CO_CHECK(in.joining->tokens->revoke(id));
  if (given.factor)
    c.note_change("second_factor", nullptr, true);
  if (given.password)
    co_return users.set_password(user.name, *std::move(record), in.now(), given.factor);
  c.about.action = "user.set_second_factor";
  co_return users.set_second_factor(user.name, given.factor, in.now());
}

/// A session is not enough, because it may have been left open.
async<reply> change_credentials(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto given, take_new_credentials(c, in.now()));
  CUSTOS_CO_TRY(const auto proof, co_await make_session(in, c.request, c.about.object));
  c.principal = c.about.object;
  c.about.actor = audit::actor_of_person(c.principal);
  c.intends({c.about});
  const auto stored = co_await store_credentials(in, c, proof, given);
  in.access.sessions->close(proof);
  CUSTOS_CO_CHECK(stored);
  in.access.sessions->close_all(c.principal);
  CUSTOS_CO_TRY(const auto id,
                in.access.sessions->open(c.principal, in.now(), origin_of(c.request)));
  co_return reply(id);
}

} // namespace

void add_own_account_operations(operations& to, const rooms& in) {
  const std::string path = "/custos/v1/account";
  to.read({"GET", path, "", any_caller, "Shows how the caller logs in, and the caller's sessions"},
          [&in](call& c) -> async<reply> { co_return show_account(in, c); });
  to.read({"DELETE", path + "/sessions/{session}", "", any_caller,
           "Ends one of the caller's own sessions"},
          [&in](call& c) { return end_own_session(in, c); });
  to.act({"POST", path + "/credentials", "user.set_own_password", judges_callers,
          "Replaces the password or the second factor of the user in Authorization: Basic, and "
          "replaces that user's sessions with a new one",
          201},
         [&in](call& c) { return change_credentials(in, c); });
}

} // namespace custos::coordinator
