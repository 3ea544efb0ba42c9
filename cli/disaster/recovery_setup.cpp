#include "cli/disaster/recovery_setup.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/cluster/stored_passphrase.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_server.hpp"
#include "cluster/backup/recovery_secret.hpp"
#include "messages/protocol/decoded.hpp"
#include "runtime/program/machine_name.hpp"

#include <unistd.h>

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

result<crypto::key> show_new_secret() {
  const auto secret = backup::make_recovery_secret();
  for (const auto part :
       {as_bytes("\nThis is the site's recovery secret. It opens every backup, and is shown only "
                 "now.\nStore it in a safe place, apart from the backups:\n\n    "),
        secret.reveal_secret(), as_bytes("\n\n")})
    if (!files::write_all(STDERR_FILENO, part))
      return make_error(errc::storage_failure, "the terminal cannot be written. Try again");
  return backup::recovery_key_of(secret);
}

result<void> send_recovery_key(session& s, const crypto::key& key, bool is_in_file) {
  const bool is_stored_here = is_root_on_server() && is_in_file;
  CUSTOS_CHECK(s.ask("PUT",
                     recovery_key_path +
                         (is_stored_here ? "?secret-on=" + segment(runtime::machine_name()) : ""),
                     boost::json::object{{"recipient", key.public_pem()}}));
  return {};
}

/// Gives the site a new secret. The stored one keeps its name until the site has accepted that.
result<void> replace_recovery_secret(session& s) {
  if (shows_secrets(s)) {
    CUSTOS_TRY(const auto key, show_new_secret());
    auto sent = send_recovery_key(s, key, false);
    if (!sent)
      sent.failure().message += ". Keep the former secret, because it may still be the site's";
    CUSTOS_CHECK(sent);
    return retire_default_passphrase();
  }
  CUSTOS_TRY(const auto folder, settings_folder());
  const auto file = folder / backup_passphrase_name;
  // If an earlier run has left this file, the site may have its secret already.
  const auto next = file.string() + "-next";
  CUSTOS_CHECK(create_missing_passphrase(next));
  CUSTOS_TRY(const auto key, key_of_passphrase(next));
  if (auto sent = send_recovery_key(s, key, true); !sent) {
    sent.failure().message += ". The new secret waits in " + next + " until you repeat this";
    return sent;
  }
  CUSTOS_CHECK(retire_default_passphrase());
  if (std::error_code failed; std::filesystem::rename(next, file, failed), failed)
    return field_error(errc::storage_failure, next,
                       "this is now the site's secret, but cannot be renamed: " + failed.message());
  warn_of_new_passphrase(file);
  return files::sync_folder(folder);
}

result<boost::json::object> enable_backups(session& s, const bool& replaces) {
  CUSTOS_TRY(const auto before, read_recovery_key(s));
  if (before && !replaces)
    return field_error(errc::already_exists, "--replace",
                       "the site has a recovery secret. Add this option if it is lost or stolen");
  CUSTOS_CHECK(replaces ? replace_recovery_secret(s) : set_recovery_secret(s));
  s.say("Every server now makes a daily backup in /var/backups/custos.");
  return back_up_site(s, {});
}

} // namespace

result<crypto::key> read_recovery_key(session& s) {
  CUSTOS_TRY(const auto setting, or_empty_without_route(read_recovery_setting(s)));
  const auto& pem = setting.recipient;
  return pem.empty() ? crypto::key() : crypto::public_key_from_pem(as_bytes(pem));
}

result<void> set_recovery_secret(session& s) {
  if (shows_secrets(s)) {
    CUSTOS_TRY(const auto key, show_new_secret());
    return send_recovery_key(s, key, false);
  }
  CUSTOS_TRY(const auto file, passphrase_file_named(backup_passphrase_name));
  CUSTOS_TRY(const auto key, key_of_passphrase(file));
  return send_recovery_key(s, key, true);
}

result<void> replace_exposed_secret(session& s) {
  CUSTOS_TRY(const auto setting, or_empty_without_route(read_recovery_setting(s)));
  const auto& servers =
      setting.secret_on_removed.empty() ? setting.secret_on : setting.secret_on_removed;
  if (setting.recipient.empty() || servers.empty())
    return {};
  const auto where = text::printable(text::joined(servers));
  if (setting.secret_on_removed.empty() && !shows_secrets(s)) {
    s.warn("the recovery secret is on " + where +
           ", and will open the new keys too. If it may be "
           "stolen, run `custos backup enable --replace` and rekey again");
    return {};
  }
  s.warn("the recovery secret was on " + where +
         ", so it is replaced. Earlier backups still need the old one");
  return replace_recovery_secret(s);
}

bool shows_secrets(const session& s) {
  return can_prompt(s) && ::isatty(STDOUT_FILENO) == 1 && ::isatty(STDERR_FILENO) == 1;
}

result<protocol::daily_backups_overview> read_daily_backups(session& s) {
  CUSTOS_TRY(auto setting, read_recovery_setting(s));
  return protocol::daily_backups_overview{!setting.recipient.empty(), std::move(setting.secret_on)};
}

stored_secrets secrets_stored_here(const crypto::key& site_key) {
  const bool is_outdated = is_default_passphrase_outdated(site_key);
  return {has_default_passphrase() && !is_outdated, is_outdated || has_retired_passphrase()};
}

bool correct_secret_places(session& s, protocol::daily_backups_overview& daily) {
  if (!is_root_on_server())
    return false;
  const auto name = runtime::machine_name();
  // Deriving a key is slow, so a file that the coordinator knows as the secret is not read.
  const bool must_read = has_default_passphrase() && !std::ranges::contains(daily.secret_on, name);
  session asking(s.options()); // The exit code of a failure depends on the last call of `s`.
  const auto site_key = must_read ? read_recovery_key(asking) : crypto::key();
  if (!site_key)
    return false;
  const auto stored = secrets_stored_here(*site_key);
  const auto correct = [&name](std::vector<std::string>& servers, bool belongs) {
    const bool was_listed = std::erase(servers, name) != 0;
    if (belongs)
      servers.push_back(name);
    return was_listed != belongs;
  };
  daily.former_secret_on = daily.former_secret_on.value_or(std::vector<std::string>());
  const bool has_changed = correct(daily.secret_on, stored.has_current);
  return correct(*daily.former_secret_on, stored.has_former) || has_changed;
}

void add_enable_backups_command(command_set& commands, CLI::App* group) {
  const auto [c, replaces] = commands.command(
      group, "enable", "Create the site's recovery secret, and turn on daily backups",
      enable_backups);
  c->add_flag("--replace", replaces, "Replace the secret; earlier backups still need the old one");
}

} // namespace custos::cli
