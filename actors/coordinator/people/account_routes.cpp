// Local users and roles, ours beside the contract. These are no tasks: a task is remembered, and a
// password must not be.

#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/people/call_effects.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string roles_path = "/custos/v1/roles";

struct new_user {
  std::string name;
  std::vector<std::string> roles;
  crypto::secret_bytes password;
};

/// Wipes the body, which holds the password.
result<new_user> take_new_user(http::request& request, bool with_name) {
  auto o = json::parse_secret_object(request.body, account_body_bytes_max);
  request.body.clear();
  if (!o)
    return o.failure();
  new_user out;
  if (with_name) {
    CUSTOS_TRY(out.name, o->string("name", name_bytes_max));
    CUSTOS_TRY(out.roles, read_texts(*o, "roles", roles_of_one_max, name_bytes_max));
  }
  CUSTOS_TRY(out.password, o->secret_string("password", password_bytes_max));
  CUSTOS_CHECK(o->finish());
  CUSTOS_CHECK(check_new_password(out.password.reveal_secret()));
  return out;
}

result<privilege_set> read_privileges(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, account_body_bytes_max));
  CUSTOS_TRY(const auto names, read_texts(o, "privileges", privileges, name_bytes_max));
  CUSTOS_CHECK(o.finish());
  privilege_set out;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto known = privilege_of(names[i]);
    if (!known)
      return field_error(errc::invalid_argument, "/privileges/" + std::to_string(i),
                         "expected the name of a privilege, as the built-in roles list them");
    out.add(*known);
  }
  return out;
}

result<std::vector<std::string>> read_roles(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, account_body_bytes_max));
  CUSTOS_TRY(auto given, read_texts(o, "roles", roles_of_one_max, name_bytes_max));
  CUSTOS_CHECK(o.finish());
  return given;
}

bj::object shown(const access_control& known, const local_user& u) {
  return {{"name", u.name},
          {"roles", bj::value_from(known.roles_of(u))},
          {"created_time", timestamp(u.created)},
          {"changed_time", timestamp(u.changed)},
          {"has_login", u.has_login},
          {"has_second_factor", u.factor.has_value()}};
}

/// Fails for a user whose certificate would keep the rights that the caller means to change.
result<void> check_has_no_login(const access_control& known, const std::string& name) {
  const auto found = known.users->user(name);
  if (!found || !found->has_login || known.roles_of(*found).empty())
    return {};
  return field_error(errc::invalid_argument, "user",
                     name + " has the role of an invitation or a login. Run `custos admin remove " +
                         name + "`, and for another role then `custos admin token " + name +
                         " --role ROLE`");
}

/// Returns a warning for each usable token of a user, because the former password may have made it.
std::vector<std::string> warnings_of_tokens(const rooms& in, const std::string& user) {
  std::vector<std::string> out;
  if (in.joining)
    for (const auto& [id, token] : in.joining->tokens->list(in.now()))
      if (token.creator == user && token.used_by.size() < token.uses)
        out.push_back("a token that " + user +
                      " has made still works. If the password was stolen, run `custos join-token "
                      "revoke " +
                      id + "`");
  return out;
}

bj::array privilege_names(privilege_set may) {
  bj::array list;
  for (const auto one : may.list())
    list.emplace_back(to_string(one));
  return list;
}

/// Returns the privileges of a role for an audit record, or null if there is no such role.
bj::value recorded_privileges(const accounts& users, const std::string& role) {
  const auto all = users.own_roles();
  const auto found = all.find(role);
  return found == all.end() ? bj::value() : bj::value(privilege_names(found->second));
}

bj::object shown(std::string_view name, std::string_view description, privilege_set may) {
  return {{"name", name},
          {"description", description},
          {"built_in", built_in_privileges(name).has_value()},
          {"privileges", privilege_names(may)}};
}

async<bool> is_password_of(const rooms& in, const local_user& user,
                           const crypto::secret_bytes& password) {
  return hash_password(
      in, [&] { return is_password(user.password, password.reveal_secret()); },
      make_error(errc::overloaded, "too many passwords wait to be checked"));
}

/// Fails if `after` has more privileges than `before`, unless the caller has confirmed that.
result<void> confirm_privileges(const call& c, const std::string& holder, privilege_set before,
                                privilege_set after) {
  std::vector<std::string> gained;
  for (const auto one : after.list())
    if (!before.has(one))
      gained.emplace_back(to_string(one));
  if (gained.empty())
    return {};
  return require_consent(c, holder + " gains these privileges: " + text::joined(gained) + ".");
}

async<reply> add_local_user(const rooms& in, call& c, const new_user& given) {
  c.about.object = given.name;
  if (const auto known = in.access.users->user(given.name);
      known && !known->has_login && std::ranges::is_permutation(known->roles, given.roles)) {
    CUSTOS_CO_TRY(const bool is_same, co_await is_password_of(in, *known, given.password));
    if (is_same) {
      note_no_change(c);
      co_return reply(given.name);
    }
  }
  CUSTOS_CO_TRY(auto record, co_await make_password_record(in, given.password));
  const auto now = in.now();
  c.note_change("roles", nullptr, bj::value_from(given.roles));
  CUSTOS_CO_CHECK(in.access.users->add({given.name, given.roles, std::move(record), now, now}));
  co_return reply(given.name);
}

async<reply> set_local_password(const rooms& in, call& c, const new_user& given) {
  CUSTOS_CO_TRY(const auto user, in.access.users->user(c.at("user")));
  CUSTOS_CO_TRY(const bool is_new,
                co_await confirm_credentials(in, c, user, given.password, false));
  if (is_new) {
    CUSTOS_CO_TRY(auto record, co_await make_password_record(in, given.password));
    const auto done = in.access.users->set_password(user.name, std::move(record), in.now());
    in.access.sessions->close_all(user.name);
    CUSTOS_CO_CHECK(done);
  }
  co_return c.reports(warnings_of_tokens(in, user.name));
}

async<> set_local_roles(const rooms& in, call& c, const std::vector<std::string>& roles) {
  auto& users = *in.access.users;
  CUSTOS_CO_CHECK(check_has_no_login(in.access, c.at("user")));
  CUSTOS_CO_TRY(const auto user, users.user(c.at("user")));
  if (std::ranges::is_permutation(user.roles, roles)) {
    note_no_change(c);
    co_return result<void>();
  }
  const auto exists = [&users](const std::string& role) {
    return built_in_privileges(role) || users.own_roles().contains(role);
  };
  if (std::ranges::all_of(roles, exists)) // Otherwise the change is refused.
    CUSTOS_CO_CHECK(confirm_privileges(c, user.name, users.may(user.roles), users.may(roles)));
  c.note_change("roles", bj::value_from(user.roles), bj::value_from(roles));
  CUSTOS_CO_CHECK(users.set_roles(user.name, roles, in.now()));
  in.access.sessions->close_all(user.name);
  co_return result<void>();
}

async<> remove_local_user(const rooms& in, call& c) {
  const auto name = c.at("user");
  CUSTOS_CO_CHECK(check_has_no_login(in.access, name));
  const auto user = in.access.users->user(name);
  if (!user && in.access.certified && !in.access.certified->role_of(name).empty())
    co_return field_error(errc::invalid_argument, "user",
                          name + " has a login, and is no user. Run `custos admin remove " + name +
                              "`");
  CUSTOS_CO_CHECK(user);
  CUSTOS_CO_CHECK(require_consent(c, "The password and the tokens of " + name + " end for good."));
  c.note_change("roles", bj::value_from(user->roles), nullptr);
  if (in.joining)
    CUSTOS_CO_CHECK(in.joining->tokens->revoke_all_of(name));
  const auto done = in.access.users->remove(name);
  in.access.sessions->close_all(name);
  co_return done;
}

async<> put_own_role(const rooms& in, call& c, privilege_set may) {
  const auto name = c.at("role");
  const auto all = in.access.users->own_roles();
  const auto known = all.find(name);
  if (known != all.end() && known->second == may) {
    note_no_change(c);
    co_return result<void>();
  }
  if (known != all.end())
    CUSTOS_CO_CHECK(confirm_privileges(c, "Everyone with the role " + name, known->second, may));
  c.note_change("privileges", recorded_privileges(*in.access.users, name), privilege_names(may));
  co_return in.access.users->put_role(name, may);
}

} // namespace

async<bool> confirm_credentials(const rooms& in, call& c, const local_user& user,
                                const crypto::secret_bytes& password, bool has_new_factor) {
  CUSTOS_CO_TRY(const bool is_same, co_await is_password_of(in, user, password));
  std::vector<std::string> effects;
  if (!is_same)
    effects.push_back("The current password of " + user.name + " stops working.");
  if (user.factor && has_new_factor)
    effects.push_back("The current second factor of " + user.name + " stops working.");
  else if (user.factor && user.factor->is_locked())
    effects.push_back("This unlocks " + user.name + ", who has had too many wrong codes.");
  CUSTOS_CO_CHECK(require_consent_to_all(c, effects));
  const bool changes = has_new_factor || !effects.empty();
  if (!changes)
    note_no_change(c);
  co_return changes;
}

async<password_record> make_password_record(const rooms& in, const crypto::secret_bytes& password) {
  return hash_password(
      in, [&password] { return record_of(password.reveal_secret()); },
      make_error(errc::overloaded, "too many passwords wait to be checked"));
}

result<void> remove_password_of_login(const rooms& in, const std::string& name) {
  if (const auto found = in.access.users->user(name); !found || !found->has_login)
    return {};
  auto removed = in.access.users->remove(name);
  in.access.sessions->close_all(name);
  return removed;
}

void add_user_operations(operations& to, const rooms& in) {
  to.read({"GET", users_path, "", p::read_users, "All local users"}, [&in](call&) -> async<reply> {
    bj::array list;
    for (const auto& one : in.access.users->users())
      list.push_back(shown(in.access, one));
    co_return list;
  });
  to.read({"GET", users_path + "/{user}", "", p::read_users, "One local user"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto found, in.access.users->user(c.at("user")));
            co_return shown(in.access, found);
          });
  to.act(
      {"POST", users_path, "user.add", p::manage_users, "Adds a local user", 201},
      [](call& c) { return take_new_user(c.request, true); },
      [&in](call& c, const new_user& given) { return add_local_user(in, c, given); });
  to.act(
      {"PUT", users_path + "/{user}/password", "user.set_password", p::manage_users,
       "Sets a user's password; ends their sessions"},
      [](call& c) { return take_new_user(c.request, false); },
      [&in](call& c, const new_user& given) { return set_local_password(in, c, given); });
  to.act({"PUT", users_path + "/{user}/roles", "user.set_roles", p::manage_users,
          "Sets what roles a user has; ends their sessions"},
         read_roles, [&in](call& c, const std::vector<std::string>& roles) {
           return set_local_roles(in, c, roles);
         });
  to.act({"DELETE", users_path + "/{user}", "user.remove", p::manage_users,
          "Removes a local user; ends their sessions and join tokens"},
         [&in](call& c) { return remove_local_user(in, c); });
}

void add_role_operations(operations& to, const rooms& in) {
  to.read({"GET", roles_path, "", p::read_users, "All roles and what they may"},
          [&in](call&) -> async<reply> {
            bj::array list;
            for (const auto& one : built_in_roles())
              list.push_back(shown(one.name, one.description, one.may));
            for (const auto& [name, may] : in.access.users->own_roles())
              list.push_back(shown(name, "", may));
            co_return list;
          });
  to.read({"GET", "/custos/v1/privileges", "", p::read_users, "All privileges and what they allow"},
          [](call&) -> async<reply> {
            bj::array list;
            for (const auto one : built_in_privileges(trusted_admin_role)->list())
              list.push_back(
                  bj::object{{"name", to_string(one)}, {"description", description_of(one)}});
            co_return list;
          });
  to.act({"PUT", roles_path + "/{role}", "role.put", p::manage_users,
          "Makes a role, or sets its privileges; its users have them from their next call"},
         read_privileges,
         [&in](call& c, const privilege_set& may) { return put_own_role(in, c, may); });
  to.act({"DELETE", roles_path + "/{role}", "role.remove", p::manage_users,
          "Removes a role that no user has"},
         [&in](call& c) -> async<reply> {
           c.note_change("privileges", recorded_privileges(*in.access.users, c.at("role")),
                         nullptr);
           CUSTOS_CO_CHECK(in.access.users->remove_role(c.at("role")));
           co_return reply();
         });
}

} // namespace custos::coordinator
