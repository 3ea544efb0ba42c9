// custos user, custos role: who may call the coordinator by password, and what they may do.

#include "adapters/json/member.hpp"
#include "adapters/json/quoted.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/coordinator/outliving_access.hpp"
#include "cli/deletion.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/known_names.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

const std::string users_path = "/api/custos/v1/users";
const std::string roles_path = "/api/custos/v1/roles";

struct user_arguments {
  std::string name;
  std::vector<std::string> roles;
  std::string password_file;
  bool read_only = false;
};

void add_password_file(CLI::App* c, user_arguments& a) {
  add_file(c, "--password-file", a.password_file,
           "File with the password on its first line; -: standard input. Default: prompt for it");
}

/// `,"password":"..."}` behind what there is.
result<crypto::wiped_text> with_password(crypto::wiped_text body, const user_arguments& a) {
  CUSTOS_TRY(const auto password, runtime::read_password(a.password_file, a.name, true));
  json::append_quoted(body.append("\"password\":"), as_text(password.reveal_secret()));
  body.append("}");
  return body;
}

/// Returns the roles with "auditor" and "administrator", as `custos admin` spells them, replaced by
/// the built-in roles. A role that exists under such a name is left as it is.
bj::array roles_meant(session& s, const std::vector<std::string>& typed) {
  bj::array out;
  for (const auto& role : typed) {
    const auto word = text::lower_case(role);
    std::string meant = role;
    if (word == "auditor")
      meant = "Auditor";
    else if (word == "operator")
      meant = "Custos:Operator";
    else if (word == "admin" || word == "administrator" || word == "trustedadmin")
      meant = "TrustedAdmin";
    if (meant != role)
      if (const auto known = known_names(s, "role list", "name");
          known.empty() || std::ranges::find(known, role) != known.end())
        meant = role;
    out.emplace_back(meant);
  }
  return out;
}

result<void> add_user(session& s, const user_arguments& a) {
  if (a.roles.empty() && !a.read_only)
    return field_error(errc::invalid_argument, "--roles",
                       "expected the user's roles: --roles administrator, or --read-only");
  const bj::object known{{"name", a.name},
                         {"roles", a.read_only ? bj::array{"Auditor"} : roles_meant(s, a.roles)}};
  auto begin = bj::serialize(known);
  begin.back() = ',';
  CUSTOS_TRY(auto body, with_password(begin, a));
  CUSTOS_CHECK(s.ask_with("POST", users_path, std::move(body)));
  return {};
}

result<void> set_user_password(session& s, const user_arguments& a) {
  CUSTOS_TRY(auto body, with_password(crypto::wiped_text("{"), a));
  CUSTOS_TRY(const auto answer,
             s.ask_with("PUT", users_path + "/" + segment(a.name) + "/password?report=true",
                        std::move(body)));
  for (const auto& warning : json::texts_of(json::object_in(answer), "warnings"))
    s.warn(warning);
  return {};
}

result<void> set_user_roles(session& s, const user_arguments& a) {
  CUSTOS_CHECK(s.ask("PUT", users_path + "/" + segment(a.name) + "/roles",
                     bj::object{{"roles", roles_meant(s, a.roles)}}));
  return {};
}

struct role_arguments {
  std::string name;
  std::vector<std::string> privileges;
};

result<void> set_role(session& s, const role_arguments& a) {
  CUSTOS_CHECK(
      s.ask("PUT", roles_path + "/" + segment(a.name),
            bj::object{{"privileges", bj::array(a.privileges.begin(), a.privileges.end())}}));
  return {};
}

result<bj::value> remove_role(session& s, const std::string& name) {
  return delete_if_there(s, roles_path + "/" + segment(name), "role " + name);
}

void add_role_commands(command_set& commands) {
  auto* const group =
      commands.group("role", "Roles: sets of privileges for users of the coordinator");
  add_shown(commands, group, "list", "List all roles with their privileges", fixed(roles_path));
  add_shown(commands, group, "privileges", "List all privileges and what they allow",
            fixed("/api/custos/v1/privileges"));
  const auto [set, a] =
      commands.command(group, "set", "Create a role, or set its privileges", set_role);
  set->add_option("name", a.name, "Its name")->required();
  set->add_option("--privileges", a.privileges, "Privileges, named as in `custos role list`")
      ->delimiter(',')
      ->required();
  add_yes_flag(set);
  const auto [remove, name] =
      commands.command(group, "remove", "Delete a role that no user has", remove_role);
  remove->add_option("name", name, "Its name")->required();
}

result<bj::value> remove_user(session& s, const std::string& name) {
  CUSTOS_TRY(auto answer, delete_if_there(s, users_path + "/" + segment(name), "user " + name));
  const auto remaining =
      s.options().as_task ? std::vector<std::string>() : outliving_access_and_keys(s, name);
  if (!remaining.empty())
    s.warn("the records have this under the name " + name +
           ", which a login or an earlier user may have had too:");
  for (const auto& warning : remaining)
    s.warn(warning);
  return answer;
}

} // namespace

void add_user_commands(command_set& commands) {
  auto* const group = commands.group(
      "user", "Accounts with a password, for the web console; `admin` creates certificates");
  const auto [add, a] = commands.command(group, "add", "Add a user", add_user);
  add->add_option("name", a.name, "Name, such as alice or alice@example.org")->required();
  auto* const given =
      add->add_option(
             "--roles", a.roles,
             "TrustedAdmin or administrator (may do everything), Auditor (may only read), "
             "operator (may also approve and quarantine), or another one from `custos role list`")
          ->delimiter(',');
  add->add_flag("--read-only", a.read_only, "The same as --roles Auditor")->excludes(given);
  add_password_file(add, a);

  const auto [password, p] = commands.command(
      group, "set-password", "Set a user's password; ends the user's sessions", set_user_password);
  password->add_option("name", p.name, "Name of the user")->required();
  add_password_file(password, p);

  const auto [roles, r] = commands.command(
      group, "roles", "Set the roles of a user; ends the user's sessions", set_user_roles);
  roles->add_option("name", r.name, "Name of the user")->required();
  roles->add_option("--set", r.roles, "All roles of the user")->delimiter(',')->required();

  add_shown(commands, group, "list", "List all users with their roles", fixed(users_path));
  const auto [remove, name] =
      commands.command(group, "remove", "Delete a user; ends the user's sessions", remove_user);
  remove->add_option("name", name, "Its name")->required();
  for (auto* const one : {password, roles, remove})
    add_yes_flag(one);
  add_role_commands(commands);
}

} // namespace custos::cli
