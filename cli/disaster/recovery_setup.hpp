#pragma once
// The recovery secret, which opens all backups of a site.

#include "cli/session.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::cli {

/// Returns the public key of the site's recovery secret, or no key if the site has none.
result<crypto::key> read_recovery_key(session& s);

/// Returns whether a person sees the output, so that a secret need not be stored in a file.
bool shows_secrets(const session& s);

/// Gives the site a recovery secret, which turns on the daily backups. On a terminal, a new secret
/// is shown and not stored. Otherwise the default passphrase file holds it.
result<void> set_recovery_secret(session& s);

/// Replaces the secret if a server stores it, or did when it was removed. A script may depend on a
/// secret that is on a current server, so it only gets a warning then.
result<void> replace_exposed_secret(session& s);

/// Returns whether daily backups are on, and which servers store the secret.
result<protocol::daily_backups_overview> read_daily_backups(session& s);

struct stored_secrets {
  bool has_current = false; ///< The default passphrase is the recovery secret, or cannot be read.
  bool has_former = false;  ///< Another passphrase of backups is stored under that name, or was.
};
/// Returns which secrets the settings folder has. Without a `site_key`, the default passphrase
/// counts as the recovery secret.
stored_secrets secrets_stored_here(const crypto::key& site_key);

/// The coordinator learns only at night that the secret has left a server, so root on a server
/// looks itself. Returns whether that has changed a list.
bool correct_secret_places(session& s, protocol::daily_backups_overview& daily);

} // namespace custos::cli
