#include "cli/cluster/stored_passphrase.hpp"

#include "adapters/files/files.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/setup/context.hpp"
#include "cli/warn.hpp"
#include "cluster/backup/recovery_secret.hpp"

namespace custos::cli {

namespace {

constexpr const char* retired_mark = "-until-";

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

result<crypto::key> key_of_passphrase(const std::string& file) {
  CUSTOS_TRY(const auto passphrase, read_passphrase(file));
  CUSTOS_CHECK(backup::check_passphrase(*passphrase));
  return backup::recovery_key_of(*without_blanks(*passphrase));
}

bool is_default_passphrase_outdated(const crypto::key& site_key) {
  const auto file = existing_setting(backup_passphrase_name);
  if (file.empty() || !site_key)
    return false;
  const auto key = key_of_passphrase(file);
  return key && key->public_pem() != site_key.public_pem();
}

bool has_retired_passphrase() {
  const auto folder = settings_folder();
  if (!folder)
    return false;
  const auto start = std::string(backup_passphrase_name) + retired_mark;
  std::error_code unreadable;
  for (std::filesystem::directory_iterator one(*folder, unreadable), end; one != end;
       one.increment(unreadable))
    if (one->path().filename().string().starts_with(start))
      return true;
  return false;
}

result<void> retire_default_passphrase() {
  for (const auto* const name : {backup_passphrase_name, manual_passphrase_name}) {
    const auto file = existing_setting(name);
    if (file.empty())
      continue;
    const auto kept =
        file + retired_mark + backup_time_stamp() + "-" + crypto::hex(crypto::random_bytes(2));
    if (std::error_code failed; std::filesystem::rename(file, kept, failed), failed)
      return field_error(errc::storage_failure, file, failed.message());
    warn("The passphrase of earlier backups is now in " + kept + ". Move it to a safe place.");
  }
  return {};
}

} // namespace custos::cli
