// custos password, and the commands of `custos user` for second factors.

#include "actors/coordinator/people/second_factor.hpp"
#include "adapters/json/member.hpp"
#include "adapters/json/quoted.hpp"
#include "adapters/process/password_input.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/setup/setup_commands.hpp"
#include "messages/clock.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

const std::string login_policy_path = "/api/custos/v1/login-policy";

std::string path_of_user(const std::string& name) {
  return "/api/custos/v1/users/" + segment(name);
}

/// Shows the secret, and returns a code that fits it. Fails after three wrong ones.
result<std::string> ask_for_first_code(const session& s, const coordinator::second_factor& factor) {
  s.say("Enter this secret in an authenticator app, as a time-based key:\n");
  std::cout << "  " << as_text(factor.secret->reveal_secret()) << "\n\n" << std::flush;
  std::string code;
  constexpr int tries_max = 3;
  for (int tries = 0; tries < tries_max; ++tries) {
    s.say("Type the six digits that the app shows:");
    if (!std::getline(std::cin, code))
      break;
    std::erase(code, ' ');
    if (auto trial = factor; coordinator::try_code(trial, code, runtime::system_clock_source()()))
      return code;
    s.say("That code does not fit the secret.");
  }
  return make_error(
      errc::invalid_argument,
      "nothing has changed. Check the clock of your phone, and run the command again");
}

/// Sends `body`, which is an unfinished JSON object, with the secret of a new second factor.
/// Returns what the user's authenticator app needs, unless it `confirms` a first code before.
result<bj::object> send_new_factor(session& s, const std::string& path, crypto::wiped_text body,
                                   const std::string& user, bool confirms = false) {
  const auto factor = coordinator::new_second_factor();
  const auto secret = as_text(factor.secret->reveal_secret());
  body.append(R"("secret":")").append(secret).append(R"(")");
  if (confirms) {
    CUSTOS_TRY(const auto code, ask_for_first_code(s, factor));
    body.append(R"(,"code":")").append(code).append(R"(")");
  }
  body.append("}");
  CUSTOS_CHECK(s.ask_with("PUT", path, std::move(body)));
  if (confirms)
    return bj::object{{"user", user}};
  s.say("Enter this secret in an authenticator app now, because it is not shown again.");
  return bj::object{
      {"user", user},
      {"secret", secret},
      {"link", "otpauth://totp/Custos:" + segment(user) + "?secret=" + std::string(secret)}};
}

/// Returns whether the site requires a second factor that this user does not have yet.
result<bool> lacks_required_factor(session& s, const std::string& name) {
  CUSTOS_TRY(const auto policy, s.ask("GET", login_policy_path));
  if (!json::is_true(json::object_in(policy), "require_second_factor"))
    return false;
  const auto user = s.ask("GET", path_of_user(name));
  if (!user && user.failure().code != errc::not_found)
    return user.failure();
  return !user || !json::is_true(json::object_in(*user), "has_second_factor");
}

struct own_password_arguments {
  std::string file;
  bool with_factor = false;
};

result<bj::object> set_own_password(session& s, const own_password_arguments& a) {
  const std::string path = "/api/custos/v1/caller/password";
  CUSTOS_TRY(const auto caller, s.ask("GET", std::string("/api/custos/v1/caller")));
  CUSTOS_TRY(const auto name, needed_text(caller, "name", "the server has not sent your name"));
  CUSTOS_TRY(const bool needs_factor, lacks_required_factor(s, name));
  CUSTOS_TRY(const auto password, runtime::read_password(a.file, name, true));
  crypto::wiped_text body(R"({"password":)");
  json::append_quoted(body, as_text(password.reveal_secret()));
  bj::object out{{"user", name}};
  if (a.with_factor || needs_factor) {
    body.append(",");
    CUSTOS_TRY(out, send_new_factor(s, path, std::move(body), name,
                                    a.file.empty() && can_prompt(s) && is_for_people(s)));
  } else {
    body.append("}");
    CUSTOS_CHECK(s.ask_with("PUT", path, std::move(body)));
  }
  CUSTOS_TRY(out["console"], s.coordinator());
  return out;
}

struct factor_arguments {
  std::string name;
  bool removes = false;
};

result<bj::value> change_second_factor(session& s, const factor_arguments& a) {
  const auto path = path_of_user(a.name) + "/second-factor";
  if (a.removes)
    return s.ask("DELETE", path);
  CUSTOS_TRY(auto shown, send_new_factor(s, path, crypto::wiped_text("{"), a.name));
  return bj::value(std::move(shown));
}

result<bj::value> require_second_factor(session& s, const std::string& state) {
  if (!state.empty())
    CUSTOS_CHECK(s.ask_and_warn("PUT", login_policy_path,
                                bj::object{{"require_second_factor", state == "on"}}));
  return s.ask("GET", login_policy_path);
}

} // namespace

void add_password_commands(command_set& commands) {
  const auto [own, a] = commands.command(
      commands.root(), "password",
      "Set the password with which you use your login in the web console", set_own_password);
  own->add_flag("--second-factor", a.with_factor,
                "Also create a new secret for an authenticator app, whose codes are then needed");
  add_file(own, "--password-file", a.file,
           "File with the password on its first line; -: standard input. Default: prompt for it");

  auto* const users = commands.root()->get_subcommand("user");
  const auto [factor, f] = commands.command(
      users, "second-factor",
      "Give a user a new secret for an authenticator app; ends the user's sessions",
      change_second_factor);
  factor->add_option("name", f.name, "Name of the user")->required();
  factor->add_flag("--remove", f.removes, "Remove the second factor instead");

  const auto [policy, state] =
      commands.command(users, "require-second-factor",
                       "Show or set whether every login with a password needs a second factor",
                       require_second_factor);
  policy->add_option("state", state, "The new setting")->check(CLI::IsMember({"on", "off"}));
  for (auto* const one : {own, factor, policy})
    add_yes_flag(one);
}

} // namespace custos::cli
