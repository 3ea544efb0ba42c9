#pragma once
// The site's recovery key, to which all its backups are encrypted.

#include "cli/disaster/backup_secret.hpp"
#include "cli/session.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::cli {

/// Returns the public key of the site's recovery secret, or no key if the site has none.
result<crypto::key> read_recovery_key(session& s);

/// Sets that key, which turns on the daily backups. Replacing another one needs consent.
result<void> send_recovery_key(session& s, const crypto::key& key);

/// Hands the secret over, and then sends its key. A failure says which secrets to keep.
result<void> install_secret(session& s, const new_secret& secret);

/// Checks the options of a repeated command against the site's key. Fails if they name another
/// secret or recipient, and warns if they ask for a copy of the secret, which nobody can make.
result<void> check_is_site_secret(const session& s, const secret_arguments& a,
                                  const crypto::key& site_key);

/// Returns the error for a file that exists where a new secret has to go.
error secret_file_is_taken(const std::string& file);

/// Returns the servers that store the secret of `site_key`, or did when they left the site.
result<std::vector<std::string>> servers_with_secret(session& s, const crypto::key& site_key);

/// Returns whether daily backups are on, and which servers store the secret.
result<protocol::daily_backups_overview> read_daily_backups(session& s);

} // namespace custos::cli
