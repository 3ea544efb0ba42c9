#include "cli/cluster/stored_passphrase.hpp"

#include "adapters/files/files.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/setup/context.hpp"
#include "cli/warn.hpp"
#include "cluster/backup/recovery_secret.hpp"

namespace custos::cli {

namespace {

/// Returns the path of this file in the settings folder, or an empty text if it does not exist.
std::string existing_setting(const char* name) {
  const auto folder = settings_folder();
  std::error_code unreadable;
  return folder && std::filesystem::exists(*folder / name, unreadable) ? (*folder / name).string()
                                                                       : "";
}

} // namespace

result<void> create_missing_passphrase(const std::string& file) {
  if (std::error_code unreadable; std::filesystem::exists(file, unreadable))
    return {};
  const auto folder = std::filesystem::path(file).parent_path();
  if (const auto failed = files::make_folders(folder))
    return field_error(errc::storage_failure, folder, "cannot be created: " + failed.message());
  return files::create_file(file, backup::make_recovery_secret().reveal_secret(), 0600);
}

void warn_of_new_passphrase(const std::string& file) {
  warn("Created the passphrase " + file +
       ". With a backup, it reveals every key, so move it to a safe place.");
}

result<std::string> passphrase_file_named(const char* name) {
  if (auto file = existing_setting(name); !file.empty())
    return file;
  CUSTOS_TRY(const auto folder, settings_folder());
  CUSTOS_CHECK(create_missing_passphrase(folder / name));
  warn_of_new_passphrase(folder / name);
  return (folder / name).string();
}

std::string stored_passphrase_file() {
  return existing_setting(has_default_passphrase() ? backup_passphrase_name
                                                   : manual_passphrase_name);
}

bool has_default_passphrase() {
  return !existing_setting(backup_passphrase_name).empty();
}

result<void> retire_default_passphrase() {
  for (const auto* const name : {backup_passphrase_name, manual_passphrase_name}) {
    const auto file = existing_setting(name);
    if (file.empty())
      continue;
    const auto kept =
        file + "-until-" + backup_time_stamp() + "-" + crypto::hex(crypto::random_bytes(2));
    if (std::error_code failed; std::filesystem::rename(file, kept, failed), failed)
      return field_error(errc::storage_failure, file, failed.message());
    warn("The passphrase of earlier backups is now in " + kept + ". Move it to a safe place.");
  }
  return {};
}

} // namespace custos::cli
