#include "cli/disaster/recovery_setup.hpp"

#include "cli/cluster/site_backup.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/earlier/stored_secrets.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/setup/local_server.hpp"
#include "messages/protocol/decoded.hpp"
#include "runtime/program/machine_name.hpp"

#include <algorithm>

namespace custos::cli {

struct recovery_key_setting {
  std::string recipient; ///< The public key in PEM. It is empty while daily backups are off.
  std::vector<std::string> secret_on; ///< The servers that still store the secret.
  std::vector<std::string> secret_on_removed;
};
BOOST_DESCRIBE_STRUCT(recovery_key_setting, (), (recipient, secret_on, secret_on_removed))

namespace {

const std::string recovery_key_path = "/api/custos/v1/recovery-key";

result<recovery_key_setting> read_recovery_setting(session& s) {
  return protocol::decoded<recovery_key_setting>(s.ask("GET", recovery_key_path));
}

struct enable_arguments {
  secret_arguments secret;
  bool replaces = false;
};

boost::json::value backups_are_on(const session& s) {
  return is_for_people(s) ? boost::json::value("Daily backups are on already. If the recovery "
                                               "secret is lost or stolen, add --replace.")
                          : boost::json::value(boost::json::object{{"changed", false}});
}

result<boost::json::value> enable_backups(session& s, const enable_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto before, read_recovery_key(s));
  if (before && !a.replaces) {
    CUSTOS_CHECK(check_is_site_secret(s, a.secret, before));
    // A script takes whatever is on standard output for the secret.
    return a.secret.file == "-" && s.options().output != "json" ? boost::json::value()
                                                                : backups_are_on(s);
  }
  CUSTOS_TRY(const auto secret, new_secret::prepare(s, a.secret));
  if (before) {
    // The file may have the very secret that was stolen, or an earlier one.
    if (secret.is_reused())
      return secret_file_is_taken(a.secret.file);
    if (secret.key().public_pem() == before.public_pem())
      return backups_are_on(s);
    CUSTOS_CHECK(require_consent(s, "This replaces the recovery secret. The old one will not open "
                                    "later backups, and earlier ones still need it."));
    s.remarks().has_consent = true;
  }
  CUSTOS_CHECK(install_secret(s, secret));
  s.say("Every server now makes a daily backup in /var/backups/custos.");
  auto made = back_up_site(s, {});
  if (!made)
    made.failure().message += ". The site has its new recovery secret, so keep that, and run "
                              "`custos backup create`";
  CUSTOS_CHECK(made);
  return secret.is_in_answer(s) ? boost::json::value() : boost::json::value(*std::move(made));
}

} // namespace

result<crypto::key> read_recovery_key(session& s) {
  CUSTOS_TRY(const auto setting, or_empty_without_route(read_recovery_setting(s)));
  const auto& pem = setting.recipient;
  return pem.empty() ? crypto::key() : crypto::public_key_from_pem(as_bytes(pem));
}

result<void> send_recovery_key(session& s, const crypto::key& key) {
  CUSTOS_CHECK(
      s.ask("PUT", recovery_key_path, boost::json::object{{"recipient", key.public_pem()}}));
  return {};
}

result<void> install_secret(session& s, const new_secret& secret) {
  if (lacks_privilege(s, "Custos.ManageUsers"))
    return make_error(errc::forbidden, "only an administrator can set the recovery secret");
  CUSTOS_CHECK(secret.hand_over(s));
  auto sent = send_recovery_key(s, secret.key());
  if (!sent)
    sent.failure().message += ". The site may not have taken the new recovery secret, so keep any "
                              "former one too";
  return sent;
}

result<void> check_is_site_secret(const session& s, const secret_arguments& a,
                                  const crypto::key& site_key) {
  if (!a.given())
    return {};
  CUSTOS_TRY(const auto named, a.existing_key());
  if (!site_key || (named && named.public_pem() != site_key.public_pem()))
    return field_error(errc::invalid_argument,
                       a.recipient.empty() ? "--secret-file" : "--recovery-recipient",
                       "this does not open the site's backups, and nothing has changed. To give "
                       "the site a new recovery secret, run `custos backup enable --replace`");
  if (!named)
    s.warn("the site has its recovery secret already, and cannot write it again. If it is lost, "
           "run `custos backup enable --replace`");
  return {};
}

error secret_file_is_taken(const std::string& file) {
  return field_error(errc::already_exists, file,
                     "the file exists, and is never overwritten, because backups may need its "
                     "secret. Nothing has changed. Name a new file for the new secret");
}

result<std::vector<std::string>> servers_with_secret(session& s, const crypto::key& site_key) {
  CUSTOS_TRY(auto setting, or_empty_without_route(read_recovery_setting(s)));
  auto out = std::move(setting.secret_on);
  out.append_range(setting.secret_on_removed);
  if (const auto name = runtime::machine_name(); is_root_on_server() &&
                                                 !std::ranges::contains(out, name) &&
                                                 secrets_stored_here(site_key).has_current)
    out.push_back(name);
  return out;
}

result<protocol::daily_backups_overview> read_daily_backups(session& s) {
  CUSTOS_TRY(auto setting, read_recovery_setting(s));
  return protocol::daily_backups_overview{!setting.recipient.empty(), std::move(setting.secret_on)};
}

void add_enable_backups_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "enable", "Create the site's recovery secret, and turn on daily backups",
      enable_backups);
  c->add_flag("--replace", a.replaces,
              "Replace the secret; earlier backups still need the old one");
  a.secret.add_to(c);
  add_yes_flag(c);
}

} // namespace custos::cli
