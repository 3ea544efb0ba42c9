// Routes for logging in with a password: one's own password, second factors, and the site's policy.

#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/people/call_effects.hpp"
#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

bool has_session(const call& c) {
  return !c.request.header_value(session_header).empty();
}

error would_lock_out(const call& c) {
  return make_error(
      errc::invalid_argument,
      "this would lock you out, because " + c.principal +
          " would lack a required second factor. Set one with `custos user second-factor`");
}

/// Only a certificate proves enough here: a stolen password or session must not replace a factor.
async<reply> set_own_password(const rooms& in, call& c) {
  c.about.object = c.principal;
  CUSTOS_CO_TRY(auto body, take_secret_body(c));
  if (has_session(c) || !c.request.header_value("Authorization").empty())
    co_return make_error(errc::forbidden, "this needs a login from `custos login`. Without one, "
                                          "ask an administrator to run `custos user set-password`");
  if (c.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(const auto password, body.secret_string("password", password_bytes_max));
  std::optional<second_factor> factor;
  if (body.has("secret")) {
    CUSTOS_CO_TRY(factor, read_new_factor(body, in.now()));
    c.note_change("second_factor", nullptr, true);
  }
  CUSTOS_CO_CHECK(body.finish());
  CUSTOS_CO_CHECK(check_new_password(password.reveal_secret()));
  auto& users = *in.access.users;
  if (const auto before = users.user(c.principal); before && before->has_login) {
    CUSTOS_CO_TRY(const bool is_new,
                  co_await confirm_credentials(in, c, *before, password, factor.has_value()));
    if (!is_new)
      co_return reply();
  }
  CUSTOS_CO_TRY(auto record, co_await make_password_record(in, password));
  const auto now = in.now();
  // The certificate may have been withdrawn while the password was waiting.
  CUSTOS_CO_CHECK(callers(in.anchors, in.principals, in.access).who(c.request, now));
  const auto known = users.user(c.principal);
  if (known && !known->has_login)
    co_return make_error(
        errc::already_exists,
        "a separate user is named " + c.principal +
            " too. Use that password, or have it removed with `custos user remove " + c.principal +
            "`");
  const auto done = known ? users.set_password(c.principal, std::move(record), now, factor)
                          : users.add({c.principal, {}, std::move(record), now, now, true, factor});
  in.access.sessions->close_all(c.principal);
  CUSTOS_CO_CHECK(done);
  co_return reply();
}

async<reply> change_second_factor(const rooms& in, call& c) {
  const auto user = c.at("user");
  std::optional<second_factor> factor;
  if (c.request.method == "PUT") {
    CUSTOS_CO_TRY(auto body, take_secret_body(c));
    CUSTOS_CO_TRY(factor, read_new_factor(body, in.now()));
    CUSTOS_CO_CHECK(body.finish());
  } else if (has_session(c) && user == c.principal && in.access.users->requires_second_factor()) {
    co_return would_lock_out(c);
  }
  CUSTOS_CO_TRY(const auto before, in.access.users->user(user));
  if (!before.factor && !factor) {
    note_no_change(c);
    co_return reply();
  }
  if (before.factor)
    CUSTOS_CO_CHECK(require_consent(c, "The current second factor of " + user + " stops working."));
  CUSTOS_CO_CHECK(in.access.users->set_second_factor(user, factor, in.now()));
  in.access.sessions->close_all(user);
  co_return reply();
}

result<bool> read_login_policy(std::string_view text) {
  CUSTOS_TRY(auto body, json::parse_object(text, account_body_bytes_max));
  CUSTOS_TRY(const bool is_required, body.boolean("require_second_factor"));
  CUSTOS_CHECK(body.finish());
  return is_required;
}

async<reply> set_login_policy(const rooms& in, call& c, bool is_required) {
  auto& users = *in.access.users;
  std::vector<std::string> warnings;
  for (const auto& user : users.users()) {
    if (!is_required || user.factor)
      continue;
    if (has_session(c) && user.name == c.principal)
      co_return would_lock_out(c);
    warnings.push_back(
        user.name + " has no second factor, and cannot log in with a password until " +
        (user.has_login ? "they run `custos password`" : "you run `custos user second-factor`"));
  }
  if (is_required == users.requires_second_factor()) {
    note_no_change(c);
    co_return c.reports(warnings);
  }
  if (!is_required)
    CUSTOS_CO_CHECK(
        require_consent(c, "People without a second factor can log in with a password alone."));
  c.note_change("require_second_factor", users.requires_second_factor(), is_required);
  CUSTOS_CO_CHECK(users.require_second_factor(is_required));
  co_return c.reports(warnings);
}

} // namespace

result<json::object> take_secret_body(call& c) {
  auto body = json::parse_secret_object(c.request.body, account_body_bytes_max);
  c.request.body.clear();
  return body;
}

result<second_factor> read_new_factor(json::object& body, std::int64_t now) {
  CUSTOS_TRY(auto secret, body.secret_string("secret", factor_secret_chars));
  CUSTOS_TRY(auto factor, second_factor_of(std::move(secret)));
  CUSTOS_TRY(const auto code, body.optional_string("code", factor_code_digits));
  if (code && !try_code(factor, *code, now))
    return field_error(errc::invalid_argument, "/code",
                       "the code does not fit the secret. Type the six digits that your app shows "
                       "for it now, and check the clock of your phone");
  return factor;
}

void add_password_login_operations(operations& to, const rooms& in) {
  to.act({"PUT", "/custos/v1/caller/password", "user.set_own_password", any_caller,
          "Sets the `password` of the caller's certificate, and optionally the `secret` of a "
          "second factor"},
         [&in](call& c) { return set_own_password(in, c); });
  const auto factor = users_path + "/{user}/second-factor";
  const auto change = [&in](call& c) { return change_second_factor(in, c); };
  to.act({"PUT", factor, "user.set_second_factor", privilege::manage_users,
          "Sets a second factor from a `secret` in base32 and an optional first `code`; ends the "
          "user's sessions"},
         change);
  to.act({"DELETE", factor, "user.remove_second_factor", privilege::manage_users,
          "Removes a user's second factor; ends their sessions"},
         change);
  const std::string policy = "/custos/v1/login-policy";
  to.read(
      {"GET", policy, "", privilege::read_users, "Whether passwords need a second factor"},
      [&in](call&) -> async<reply> {
        co_return bj::object{{"require_second_factor", in.access.users->requires_second_factor()}};
      });
  to.act({"PUT", policy, "user.set_login_policy", privilege::manage_users,
          "Sets `require_second_factor`, which refuses users who have none"},
         read_login_policy,
         [&in](call& c, bool is_required) { return set_login_policy(in, c, is_required); });
}

} // namespace custos::coordinator
