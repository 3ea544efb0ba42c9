// custos admin: who may call the coordinator and the nodes with a certificate.

#include "adapters/crypto/succession.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/credentials.hpp"
#include "cli/commands.hpp"
#include "cli/coordinator/key_list_commands.hpp"
#include "cli/coordinator/named_role.hpp"
#include "cli/coordinator/outliving_access.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct admin_arguments {
  std::string name;
  std::string role;
  bool read_only = false;
  std::string out_dir = ".";
  bool is_forced = false;
  std::string key;
};

bj::object shown_credentials(const admin_arguments& a, const std::string& role,
                             const std::string& expires, bool is_accepted_by_coordinator) {
  return {{"name", a.name},
          {"role", role},
          {"certificate", a.out_dir + "/" + a.name + ".crt"},
          {"private_key", a.out_dir + "/" + a.name + ".key"},
          {"certificate_expires", expires},
          {"accepted_by_coordinator", is_accepted_by_coordinator}};
}

/// Returns the credentials in the folder if they work and have this role, and otherwise nothing.
result<bj::object> existing_credentials(session& s, const admin_arguments& a,
                                        const std::string& role) {
  const auto stem = a.out_dir + "/" + a.name;
  const auto pem = runtime::read_certificate_file(stem + ".crt");
  std::error_code unreadable;
  if (!pem || !std::filesystem::exists(stem + ".key", unreadable))
    return bj::object();
  const auto certificate = crypto::certificate_from_pem(as_bytes(*pem));
  CUSTOS_TRY(const auto person, listed_person(s, a.name));
  const auto is_this_key = [&certificate](const bj::value& key) {
    return text_in(key, "id") == protocol::key_id_of(*certificate) &&
           !json::is_true(json::object_in(key), "has_lapsed");
  };
  if (!certificate || json::text_of(person, "role") != role ||
      std::ranges::none_of(json::array_of(person, "keys"), is_this_key))
    return bj::object();
  s.say(a.name + " has this role and these files already.");
  return shown_credentials(a, role, timestamp(certificate->not_after()),
                           json::text_of(person, "role_at_coordinator") == role);
}

result<bj::object> add_admin(session& s, const admin_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  if (!is_object_name(a.name))
    return field_error(errc::invalid_argument, "NAME",
                       "expected 1-128 characters of A-Z a-z 0-9 . _ -, the first a letter or "
                       "digit");
  CUSTOS_TRY(const auto role, role_for_name(s, a.name, a.read_only ? "auditor" : a.role));
  CUSTOS_TRY(auto existing, existing_credentials(s, a, role));
  if (!existing.empty())
    return existing;
  CUSTOS_CHECK(prepare_folder(a.out_dir, a.name));
  CUSTOS_TRY(const auto key, crypto::generate_p256());
  crypto::certificate_request request;
  request.common_name = a.name;
  CUSTOS_TRY(const auto csr, crypto::make_csr_pem(request, key));
  CUSTOS_TRY(const auto made, s.ask("POST", with_cluster(s, administrators_path),
                                    bj::object{{"name", a.name}, {"role", role}, {"csr", csr}}));
  const auto* const unexpected = "the coordinator answered without a certificate";
  CUSTOS_TRY(const auto pem, needed_text(made, "certificate", unexpected));
  CUSTOS_TRY(const auto ends, needed_text(made, "certificate_expires", unexpected));
  auto written = write_credentials(a.out_dir, a.name, pem, cluster::private_key_pem(key));
  if (!written)
    written.failure().message += ". The site has added " + a.name +
                                 " with a key that is lost now, so run `custos admin remove " +
                                 a.name + "` before you repeat this";
  CUSTOS_CHECK(written);
  const auto* const accepted = member_of(made, "accepted_by_coordinator");
  const bool everywhere = accepted != nullptr && *accepted == bj::value(true);
  s.say(a.name + " is an " + role + ".");
  if (!everywhere)
    warn("Only the nodes accept this certificate. The coordinator does not, because its "
         "--client-ca is not the CA of this cluster.");
  return shown_credentials(a, role, ends, everywhere);
}

/// Who accepts the certificate, in a word or two.
std::string accepted_by(const std::string& at_coordinator, const std::string& at_nodes) {
  if (at_nodes == "unknown")
    return at_coordinator == "none" ? "nodes gave no answer" : "coordinator; nodes gave no answer";
  if (at_coordinator == "none")
    return at_nodes == "none" ? "nobody" : "nodes";
  if (at_nodes == "none")
    return "coordinator";
  if (at_coordinator != at_nodes && (at_coordinator != "operator" || at_nodes != "auditor"))
    return "coordinator as " + at_coordinator + ", nodes as " + at_nodes;
  return "coordinator, nodes";
}

/// A line for people, of what the coordinator says of one.
bj::object admin_row_of(const bj::value& one) {
  const auto text = [&one](const char* member) { return text_in(one, member).value_or(""); };
  const auto* const is_needed = member_of(one, "protected");
  const bool needed = is_needed != nullptr && *is_needed == bj::value(true);
  const auto source = text("source");
  return {{"name", text("name")},
          {"role", text("role")},
          {"accepted by", accepted_by(text("role_at_coordinator"), text("role_at_nodes"))},
          {"source", needed                      ? "the coordinator itself; protected"
                     : source == "configuration" ? "configuration of the coordinator"
                     : source == "nodes"         ? "configuration of the nodes"
                                                 : source},
          {"since", text("since")},
          {"certificate ends", text("certificate_expires").starts_with("9999")
                                   ? "never"
                                   : text("certificate_expires")}};
}

/// Returns what is unusual about a person's access, which in most sites is nothing.
std::string note_on_access(const bj::value& one) {
  const auto row = admin_row_of(one);
  std::vector<std::string> notes;
  if (const auto where = json::text_of(row, "accepted by"); where != "coordinator, nodes")
    notes.push_back("accepted by " + where);
  if (const auto ends = json::text_of(row, "certificate ends"); !ends.empty() && ends != "never")
    notes.push_back("ends on " + ends.substr(0, ends.find('T')));
  return text::joined(notes);
}

std::string note_on_key(const bj::object& key, const std::string& on_owner) {
  std::vector<std::string> notes;
  if (json::is_true(key, "has_lapsed"))
    notes.emplace_back("lapsed");
  if (const auto server = json::text_of(key, "server"); !server.empty())
    notes.push_back("stored on " + server);
  if (!on_owner.empty())
    notes.push_back(on_owner);
  return text::joined(notes);
}

bool has_password(const bj::value& users, const std::string& name) {
  return users.is_array() && std::ranges::any_of(users.get_array(), [&name](const bj::value& one) {
           return text_in(one, "name") == name && json::is_true(json::object_in(one), "has_login");
         });
}

/// Returns the rows for a terminal: each key of each person and coordinator, and the unused
/// invitations. A caller who may not list tokens sees no invitations.
bj::array people_and_invitations(session& s, const bj::array& all, const bj::value& users) {
  bj::array out;
  const auto add = [&out](const bj::object& one, const char* name, const std::string& note,
                          const bj::object& key = {}) {
    bj::object row{{"name", json::text_of(one, name)}, {"role", json::text_of(one, "role")}};
    for (const auto& [column, value] : key_columns(key))
      row[column] = key.empty() ? bj::value("") : value;
    if (key.empty())
      row["since"] = json::text_of(one, "since");
    row["note"] = note;
    out.push_back(std::move(row));
  };
  for (const auto& one : all) {
    const auto& person = json::object_in(one);
    const auto& keys = json::array_of(person, "keys");
    const bool is_coordinator = json::is_true(person, "protected");
    const auto note = is_coordinator ? std::string() : note_on_access(one);
    for (const auto& key : keys)
      add(person, "name", note_on_key(json::object_in(key), note), json::object_in(key));
    const auto* const keyless =
        has_password(users, json::text_of(person, "name")) ? "has only a password" : "has no key";
    if (keys.empty() && !is_coordinator)
      add(person, "name", json::is_true(person, "has_all_keys") ? keyless : note);
  }
  const auto tokens = or_empty_without_route(
      s.ask("GET", std::string("/api/custos/v1/join-tokens?patience-ms=1000")));
  if (!tokens)
    s.warn("invitations may be missing: " + tokens.failure().message);
  for (const auto& item : tokens && tokens->is_array() ? tokens->get_array() : bj::array())
    if (const auto& token = json::object_in(item);
        json::text_of(token, "kind") == "administrator" && json::number_of(token, "used") == 0)
      add(token, "for", "invited, and has not logged in yet");
  return out;
}

result<bj::value> list_admins(session& s, const bool& only_keys) {
  CUSTOS_TRY(auto all, s.ask("GET", with_cluster(s, administrators_path)));
  if (s.options().output == "json" || !all.is_array())
    return all;
  const auto lacks_keys = [](const bj::value& one) {
    return !json::is_true(json::object_in(one), "has_all_keys");
  };
  if ((only_keys || is_for_people(s)) && std::ranges::any_of(all.get_array(), lacks_keys))
    s.say("Other keys may work too, because the list is open or the nodes do not answer. See "
          "`custos admin policy`.");
  if (only_keys)
    return bj::value(rows_of_accepted_keys(all.get_array()));
  if (const auto pem = runtime::read_certificate_file(s.options().ca))
    if (const auto ca = crypto::certificate_from_pem(as_bytes(*pem));
        ca && crypto::rekey_number(*ca) != 0)
      s.say("Certificates from before the last rekey are refused, even for these names.");
  CUSTOS_TRY(const auto users, s.ask("GET", std::string("/api/custos/v1/users")));
  if (users.is_array() && std::ranges::any_of(users.get_array(), [](const bj::value& one) {
        return !json::is_true(json::object_in(one), "has_login");
      }))
    s.say("Further accounts have only a password. `custos user list` shows them.");
  if (is_for_people(s))
    return bj::value(people_and_invitations(s, all.get_array(), users));
  bj::array rows;
  for (const auto& one : all.get_array())
    rows.push_back(admin_row_of(one));
  return bj::value(std::move(rows));
}

result<bj::value> remove_admin(session& s, const admin_arguments& a) {
  if (a.name.find('/') != std::string::npos)
    return make_error(
        errc::invalid_argument,
        "no login can have the name " + a.name +
            ". Remove people of the sign-in provider there, and run `custos sign-in log-out`");
  const auto path = std::string(administrators_path) + "/" + segment(a.name) +
                    (a.key.empty() ? "" : "/keys/" + segment(a.key)) +
                    (a.is_forced ? "?force=true" : "");
  if (s.options().as_task && a.key.empty())
    return s.ask("DELETE", with_cluster(s, path));
  CUSTOS_CHECK(s.without_task());
  // The logs are read afterwards, because the removal is urgent.
  CUSTOS_TRY(const bool is_complete, s.ask_and_warn("DELETE", with_cluster(s, path)));
  const auto remaining = outliving_access(s, a.name);
  for (const auto& warning : remaining)
    warn(warning);
  if (!a.key.empty())
    s.say("The key " + a.key + " of " + a.name + " was removed.");
  else
    s.say(a.name +
          (is_complete && remaining.empty() ? " has no access any more." : " was removed."));
  return bj::value();
}

} // namespace

void add_admin_commands(command_set& commands) {
  auto* const group = commands.group(
      "admin",
      "Administrators and auditors, who call the coordinator and the nodes with a certificate");
  const auto [add, a] = commands.command(
      group, "add", "Create a certificate and a key in files, for a person or a program",
      add_admin);
  add->add_option("NAME", a.name, "Name, such as ann; the common name of the certificate")
      ->required();
  auto* const role = add_role_option(add, a.role);
  add->add_flag("--read-only", a.read_only, "The same as --role auditor")->excludes(role);
  add_folder(add, "--out-dir", a.out_dir, "Folder for NAME.crt and NAME.key")
      ->capture_default_str();

  const auto [list, only_keys] = commands.command(
      group, "list", "List who has access, with which role and keys, and since when", list_admins);
  list->add_flag("--keys", only_keys, "List only the keys, with their makers and last uses");

  const auto [remove, r] = commands.command(
      group, "remove", "End a person's access at once, for the command line and the console",
      remove_admin);
  remove->add_option("NAME", r.name, "Name, as `custos admin list` shows it")->required();
  remove->add_option("--key-id", r.key, "Remove only this key, such as that of a lost laptop")
      ->type_name("ID")
      ->check(CLI::Validator(
          [](const std::string& id) { return id.empty() ? "expected an id" : ""; }, ""));
  remove->add_flag("--force", r.is_forced,
                   "Proceed even if this is you, your own key or the last administrator");
  add_yes_flag(remove);
  add_key_list_commands(commands, group);
}

} // namespace custos::cli
