// Sessions, as the contract has them: POST with a user's password, then the header
// vmware-api-session-id.

#include "actors/audit/strangers.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/gateway/serving/authorization.hpp"
#include "adapters/crypto/providers.hpp"
#include "adapters/text/printable.hpp"
#include "messages/causes.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// What Authorization: Basic says (RFC 7617, 2).
struct login {
  std::string user;
  crypto::secret_bytes password;
};

error wrong_login() {
  auto out = make_error(errc::unauthenticated, "expected the name and password of a user, followed "
                                               "by a new code if the user has a second factor");
  out.reason = cause::wrong_login;
  // Every caller gets this hint, so that it does not reveal which users exist.
  if (!crypto::has_scrypt())
    out.message += "; the coordinator is in FIPS mode, where a password that was set outside FIPS "
                   "mode does not work until an administrator sets it again";
  return out;
}

/// Takes the password out of the request: what is left of it there is wiped.
result<login> take_login(http::request& request) {
  const auto given = gateway::credentials_of(request.header_value("Authorization"), "Basic");
  if (!given)
    return make_error(errc::unauthenticated, "expected Authorization: Basic");
  auto decoded = crypto::from_base64(*given);
  for (auto& one : request.headers)
    if (one.value.size() >= given->size() && one.value.ends_with(*given)) {
      crypto::wipe(one.value.data(), one.value.size());
      break;
    }
  if (!decoded)
    return make_error(errc::unauthenticated, "expected base64 of NAME:PASSWORD");
  login out;
  const auto text = as_text(*decoded);
  const auto colon = text.find(':');
  if (colon != std::string_view::npos) {
    out.user = text.substr(0, colon);
    out.password = crypto::secret_bytes(as_bytes(text.substr(colon + 1)));
  }
  crypto::wipe(decoded->data(), decoded->size());
  if (colon == std::string_view::npos ||
      out.password.size() > password_bytes_max + factor_code_digits)
    return wrong_login();
  // Who has no such name is not remembered by it either.
  if (!is_user_name(out.user))
    out.user.clear();
  return out;
}

error try_later(errc code, const char* message, std::int64_t wait_s) {
  auto out = make_error(code, message);
  out.retry_after_s = static_cast<std::uint32_t>(wait_s);
  return out;
}

/// Returns the record under which wrong passwords are remembered. It differs for a user with a
/// second factor, because the password without a code is right again when the factor is removed.
password_record refusal_record(const result<local_user>& user) {
  auto out = user ? user->password : dummy_password_record();
  if (user && user->factor)
    std::swap(out.salt, out.hash);
  return out;
}

/// Refuses a password before anything slow is done for it.
result<void> check_may_try(const access_control& known, const std::string& user, byte_view password,
                           const std::string& remote, std::int64_t now) {
  const auto found = known.users->user(user);
  if (known.refused->has(user, refusal_record(found), password, now))
    return wrong_login();
  if (const auto wait = known.attempts->wait_s(user, remote, now); wait > 0)
    return try_later(errc::rate_limited, "there were too many wrong passwords: wait", wait);
  return {};
}

/// Returns the code at the end of the password, or nothing for a user without a second factor.
std::string_view code_in(const login& given, const local_user& user) {
  const auto text = as_text(given.password.reveal_secret());
  return user.factor && text.size() > factor_code_digits
             ? text.substr(text.size() - factor_code_digits)
             : "";
}

/// Returns the user if the password is right. Takes as long for a user who is not there.
result<local_user> check_password(const access_control& known, const login& given,
                                  const std::string& remote, std::int64_t now) {
  const auto typed = given.password.reveal_secret();
  // Others may have tried while this one waited for its turn.
  CUSTOS_CHECK(check_may_try(known, given.user, typed, remote, now));
  auto found = known.users->user(given.user);
  const auto& kept = found ? found->password : dummy_password_record();
  const auto password = typed.first(typed.size() - (found ? code_in(given, *found).size() : 0));
  CUSTOS_TRY(const bool fits, is_password(kept, password));
  if (!fits || !found) {
    known.refused->add(given.user, refusal_record(found), typed, now);
    known.attempts->failed(given.user, remote, now);
    return wrong_login();
  }
  return found;
}

/// Checks the code of a user whose password was right, and returns the id of a new session.
result<std::string> log_in(const access_control& known, const login& given, const local_user& user,
                           const http::request& request, std::int64_t now) {
  const auto& remote = request.remote;
  CUSTOS_CHECK(known.check_may_have_session(user));
  if (user.factor) {
    if (user.factor->is_unreadable)
      return make_error(errc::unauthenticated,
                        "this account's second factor was sealed with a key that the coordinator "
                        "has lost. Set a new one with `custos user second-factor`");
    if (user.factor->is_locked())
      return make_error(errc::unauthenticated,
                        "this account is locked after too many wrong codes. Set a new password "
                        "with `custos password`, or ask an administrator for one");
    CUSTOS_TRY(const bool is_right, known.users->use_code(user.name, code_in(given, user), now));
    if (!is_right) {
      known.refused->add(given.user, refusal_record(user), given.password.reveal_secret(), now);
      known.attempts->failed(given.user, remote, now);
      return wrong_login();
    }
  }
  known.attempts->succeeded(given.user, remote, now);
  CUSTOS_TRY(auto id, known.sessions->open(given.user, now, origin_of(request)));
  // Changed or removed meanwhile: that ended the sessions there were, and this one was not.
  const auto still = known.users->user(given.user);
  if (!still || still->password.hash != user.password.hash ||
      still->factor.value_or(second_factor()).secret !=
          user.factor.value_or(second_factor()).secret) {
    known.sessions->close(id);
    return wrong_login();
  }
  return id;
}

error no_session() {
  return make_error(errc::not_found, "this call has no session");
}

} // namespace

session_origin origin_of(const http::request& request) {
  constexpr std::size_t browser_bytes_max = 200;
  return {request.remote, text::printable(request.header_value("User-Agent"), browser_bytes_max)};
}

async<std::string> make_session(const rooms& in, http::request& request, std::string& user) {
  CUSTOS_CO_TRY(const auto given, take_login(request));
  user = given.user;
  CUSTOS_CO_CHECK(check_may_try(in.access, given.user, given.password.reveal_secret(),
                                request.remote, in.now()));
  const auto check = [&] { return check_password(in.access, given, request.remote, in.now()); };
  const auto full = try_later(errc::overloaded, "too many passwords wait to be checked", 1);
  CUSTOS_CO_TRY(const auto found, co_await hash_password(in, check, full));
  const auto open = [&] { return log_in(in.access, given, found, request, in.now()); };
  if (found.factor) // The use of a code is stored.
    co_return co_await hand_to_actor(in, open);
  co_return open();
}

void add_session_operations(operations& to, const rooms& in) {
  to.read({"POST", "/session", "", judges_callers, "Makes a session of a user's name and password",
           201},
          [&in](call& c) -> async<reply> {
            std::string user;
            const auto id = co_await make_session(in, c.request, user);
            const audit_record about{
                id ? user : c.principal, c.request.remote, "session.create", user, "", ""};
            in.audit(about.ended(id));
            CUSTOS_CO_CHECK(id);
            co_return reply(*id);
          });
  to.read({"GET", "/session", "", any_caller, "The session of this call"},
          [&in](call& c) -> async<reply> {
            const auto found =
                in.access.sessions->use(c.request.header_value(session_header), in.now());
            if (!found)
              co_return no_session();
            co_return bj::object{{"user", found->user},
                                 {"created_time", timestamp(found->created)},
                                 {"last_accessed_time", timestamp(found->used)}};
          });
  to.read({"GET", "/custos/v1/caller", "", any_caller, "Who calls, and with which privileges"},
          [](call& c) -> async<reply> {
            bj::array may;
            for (const auto one : c.may.list())
              may.emplace_back(to_string(one));
            co_return bj::object{{"name", c.principal},
                                 {"role", word_of_privileges(c.may)},
                                 {"privileges", std::move(may)},
                                 {"session", !c.request.header_value(session_header).empty()}};
          });
  to.read({"DELETE", "/session", "", any_caller, "Ends the session of this call"},
          [&in](call& c) -> async<reply> {
            if (!in.access.sessions->close(c.request.header_value(session_header)))
              co_return no_session();
            in.audit({c.principal, c.request.remote, "session.delete", "", "ok", ""});
            co_return reply();
          });
}

} // namespace custos::coordinator
