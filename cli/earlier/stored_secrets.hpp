#pragma once
// Finds the secrets of backups that releases up to 0.3.0 stored in the settings folder when a
// script ran them. They may be the only copies, so nothing here changes or deletes them.

#include "cli/session.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::cli {

struct stored_secrets {
  bool has_current = false; ///< A file has the recovery secret, or cannot be read.
  bool has_former = false;  ///< A file has another secret, which opens earlier backups.
};
/// Returns which secrets the settings folder has. `site_key` is empty if the site has no recovery
/// secret.
stored_secrets secrets_stored_here(const crypto::key& site_key);

/// The coordinator learns only from a server's next backup that a secret has left it, so root on a
/// server looks itself. Returns whether that has changed a list.
bool correct_secret_places(session& s, protocol::daily_backups_overview& daily);

} // namespace custos::cli
