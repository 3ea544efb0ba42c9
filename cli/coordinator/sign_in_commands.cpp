#include "cli/coordinator/sign_in_commands.hpp"

#include "actors/coordinator/people/openid.hpp"
#include "adapters/json/quoted.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "runtime/program/certificate_file.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct sign_in_arguments {
  protocol::sign_in_setting setting;
  std::vector<std::string> groups;
  std::string secret_file, ca_file;
};

result<bj::value> show_sign_in(session& s) {
  CUSTOS_TRY(auto answer, s.ask("GET", std::string(protocol::sign_in_path)));
  if (!is_for_people(s))
    return answer;
  const auto& shown = json::object_in(answer);
  const auto setting =
      protocol::decode<protocol::sign_in_setting>(json::object_of(shown, "provider"));
  if (setting.issuer.empty())
    return bj::value("The site has no sign-in provider. Name one with `custos sign-in set`.");
  auto out = "People sign in to the console at " + setting.issuer + ".";
  for (const auto& [group, role] : setting.groups)
    out.append("\nMembers of ").append(group).append(" are ").append(role).append("s.");
  for (const auto& one : json::array_of(shown, "sessions"))
    out += "\nSigned in now: " + text::printable(text_in(one, "name").value_or("")) + ", as " +
           text_in(one, "role").value_or("");
  return bj::value(out);
}

result<bj::value> set_sign_in(session& s, const sign_in_arguments& a) {
  auto setting = a.setting;
  for (const auto& one : a.groups) {
    const auto equals = one.rfind('=');
    if (equals == std::string::npos)
      return field_error(errc::invalid_argument, "--group",
                         one + " has no role. Write it as in --group " + one + "=operator");
    setting.groups.push_back({one.substr(0, equals), one.substr(equals + 1)});
  }
  if (!a.ca_file.empty()) {
    CUSTOS_TRY(setting.ca,
               runtime::read_certificate_file(a.ca_file, protocol::sign_in_bytes_max / 2));
  }
  CUSTOS_CHECK(coordinator::check_sign_in(setting));
  crypto::wiped_text body(R"({"provider":)" + bj::serialize(protocol::encode(setting)));
  if (!a.secret_file.empty()) {
    CUSTOS_TRY(const auto secret, runtime::read_password(a.secret_file, {}, false));
    const auto typed = text::trimmed(as_text(secret.reveal_secret()), " \t");
    if (typed.empty())
      return field_error(errc::invalid_argument, a.secret_file,
                         "its first line is empty. Put the client's secret there");
    json::append_quoted(body.append(R"(,"client_secret":)"), typed);
  }
  body.append("}");
  auto stored = s.ask_with("PUT", protocol::sign_in_path, std::move(body));
  if (!stored && stored.failure().code == errc::unavailable && s.refused_by_server())
    stored.failure().message +=
        ". Check the issuer, and add --provider-ca if your own CA has issued its certificate";
  CUSTOS_CHECK(stored);
  CUSTOS_TRY(const auto console, s.coordinator());
  s.say("At the provider, register the redirect URL " + console +
        "/ and that of each other server. Then try it, because the client's id and secret are "
        "checked only when someone signs in.");
  return show_sign_in(s);
}

result<bj::value> remove_sign_in(session& s) {
  const auto removed = s.ask("DELETE", std::string(protocol::sign_in_path));
  if (!removed && removed.failure().code == errc::not_found) {
    s.say("The site has no sign-in provider.");
    return bj::value();
  }
  CUSTOS_CHECK(removed);
  s.say("The provider's people are logged out. Invitations that were accepted stay valid, and "
        "`custos admin list` shows them.");
  return bj::value();
}

result<bj::value> log_out_provider_people(session& s) {
  CUSTOS_CHECK(s.ask("DELETE", std::string(protocol::sign_in_path) + "/sessions"));
  s.say("The provider's people must sign in again, and their unused tokens have ended. People and "
        "users whom they have added keep their access, and `custos audit changes` shows those.");
  return bj::value();
}

} // namespace

void add_sign_in_commands(command_set& commands) {
  auto* const group = commands.group(
      "sign-in", "Let people reach the console through your OpenID Connect provider");
  const auto [set, a] = commands.command(
      group, "set", "Name the provider and the roles of its groups; replaces the whole setting",
      set_sign_in);
  set->add_option("ISSUER", a.setting.issuer, "The provider's issuer, https://...")->required();
  set->add_option("--client-id", a.setting.client_id, "The id of this site at the provider")
      ->required();
  add_file(set, "--client-secret-file", a.secret_file,
           "File with the client's secret, if it has one; -: standard input");
  set->add_option("--group", a.groups,
                  "A group and its role: administrator, operator or auditor. Repeat it for each")
      ->type_name("GROUP=ROLE")
      ->allow_extra_args(false)
      ->required();
  set->add_option("--label", a.setting.label, "The provider's name on the login page");
  add_file(set, "--provider-ca", a.ca_file,
           "PEM file: the issuer of the provider's certificate; default: the server's CAs");
  set->add_option("--groups-claim", a.setting.groups_claim,
                  "The claim with a person's groups; default: groups");
  set->add_option("--name-claim", a.setting.name_claim,
                  "The claim with a person's name; default: preferred_username, or else email");
  set->add_option("--scope", a.setting.scopes, "A further scope to request. Repeat it for each")
      ->allow_extra_args(false);
  commands.command(group, "show", "Show the provider, its groups, and who is signed in",
                   show_sign_in);
  add_yes_flag(set);
  add_yes_flag(commands.command(group, "log-out",
                                "End the sessions and tokens of all its people now",
                                log_out_provider_people));
  add_yes_flag(commands.command(group, "remove", "Stop signing people in through the provider",
                                remove_sign_in));
}

} // namespace custos::cli
