#pragma once
// The recovery secret during a rekey. It is replaced before the new keys exist, so that no backup
// of them opens with a secret that the thief may have.

#include "cli/disaster/backup_secret.hpp"

#include <filesystem>
#include <optional>

namespace custos::cli {

struct secret_replacement {
  new_secret secret;
  std::string effect; ///< Whole sentences for the question about consent.
};

/// Returns the replacement if the options ask for one, if a server has stored the secret, or if
/// the site has none and the backup has no passphrase. Changes nothing.
result<std::optional<secret_replacement>> plan_rekey_secret(session& s, const secret_arguments& a,
                                                            bool has_passphrase);

/// Makes that replacement. The login remembers it, so that a repeated command accepts its file.
result<void> replace_rekey_secret(session& s, const secret_replacement& planned);

/// Makes the login forget the replacement, once the rekey is complete.
result<void> forget_rekey_secret(const std::filesystem::path& login);

} // namespace custos::cli
