#pragma once
// The recovery secret, which opens all backups of a site.

#include "cli/session.hpp"
#include "cli/status_lines.hpp"

namespace custos::cli {

/// Returns the public key of the site's recovery secret, or no key if the site has none.
result<crypto::key> read_recovery_key(session& s);

/// Returns whether a person sees the output, so that a secret need not be stored in a file.
bool shows_secrets(const session& s);

/// Gives the site a recovery secret, which turns on the daily backups. On a terminal, a new secret
/// is shown and not stored. Otherwise the default passphrase file holds it.
result<void> set_recovery_secret(session& s);

/// Returns the advice of `custos status` about the recovery secret, if there is any.
std::optional<status_line> recovery_status_line(session& s);

} // namespace custos::cli
