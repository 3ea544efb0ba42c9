#pragma once
// The files in the settings folder that hold a passphrase of backups for scripts.

#include "adapters/crypto/crypto.hpp"
#include "messages/error.hpp"

#include <string>

namespace custos::cli {

/// The default passphrase. Where a script has set up the site, this is its recovery secret.
inline constexpr const char* backup_passphrase_name = "backup-passphrase";
/// The passphrase of `custos backup create` on a server from which the secret has been moved.
inline constexpr const char* manual_passphrase_name = "manual-backup-passphrase";

/// Writes a new passphrase to the file, unless that exists.
result<void> create_missing_passphrase(const std::string& file);
void warn_of_new_passphrase(const std::string& file);
/// Returns the file of this name in the settings folder, and creates it if it does not exist.
result<std::string> passphrase_file_named(const char* name);
/// Returns the first of the two files that exists, or an empty text.
std::string stored_passphrase_file();
/// Returns whether the file of the default passphrase exists.
bool has_default_passphrase();
/// Returns the recovery key that the passphrase in this file gives. Fails if the file cannot be
/// read, or has no valid passphrase.
result<crypto::key> key_of_passphrase(const std::string& file);
/// Returns whether the file of the default passphrase exists, and is known not to be the secret of
/// `site_key`.
bool is_default_passphrase_outdated(const crypto::key& site_key);
/// Returns whether a default passphrase that retire_default_passphrase() has renamed is still
/// there.
bool has_retired_passphrase();
/// Renames both files if they exist, so that no later backup uses them.
result<void> retire_default_passphrase();

} // namespace custos::cli
