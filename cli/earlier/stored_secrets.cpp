#include "cli/earlier/stored_secrets.hpp"

#include "cli/disaster/backup_secret.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_server.hpp"
#include "runtime/program/machine_name.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

constexpr std::string_view stored_secret_name = "backup-passphrase";

std::vector<std::filesystem::path> stored_secret_files() {
  std::vector<std::filesystem::path> out;
  const auto folder = settings_folder();
  if (!folder)
    return out;
  std::error_code unreadable;
  for (std::filesystem::directory_iterator one(*folder, unreadable), end; one != end;
       one.increment(unreadable))
    if (const std::string name = one->path().filename();
        name.starts_with(stored_secret_name) || name.starts_with("manual-backup-passphrase"))
      out.push_back(one->path());
  return out;
}

/// An interrupted replacement left the new secret in the file that ends in "-next".
bool may_have_secret_of(const std::filesystem::path& file, const crypto::key& site_key) {
  if (const std::string name = file.filename();
      !site_key || (name != stored_secret_name && !name.ends_with("-next")))
    return false;
  const auto key = key_of_secret_file(file);
  return !key || key->public_pem() == site_key.public_pem();
}

} // namespace

stored_secrets secrets_stored_here(const crypto::key& site_key) {
  stored_secrets out;
  for (const auto& file : stored_secret_files())
    (may_have_secret_of(file, site_key) ? out.has_current : out.has_former) = true;
  return out;
}

bool correct_secret_places(session& s, protocol::daily_backups_overview& daily) {
  if (!is_root_on_server())
    return false;
  session asking(s.options()); // The exit code of a failure depends on the last call of `s`.
  const auto site_key = stored_secret_files().empty() ? crypto::key() : read_recovery_key(asking);
  if (!site_key)
    return false;
  const auto stored = secrets_stored_here(*site_key);
  const auto correct = [name = runtime::machine_name()](std::vector<std::string>& servers,
                                                        bool belongs) {
    const bool was_listed = std::erase(servers, name) != 0;
    if (belongs)
      servers.push_back(name);
    return was_listed != belongs;
  };
  daily.former_secret_on = daily.former_secret_on.value_or(std::vector<std::string>());
  const bool has_changed = correct(daily.secret_on, stored.has_current);
  return correct(*daily.former_secret_on, stored.has_former) || has_changed;
}

} // namespace custos::cli
