#pragma once
// Certificates and keys that commands leave in a folder. Errors name the file or folder; nothing is
// overwritten.

#include "cli/session.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <string>

namespace custos::cli {

/// The folder for credentials, made if needed, with no credentials of that name in it.
result<void> prepare_folder(const std::string& folder, const std::string& name);

/// NAME.crt, and NAME.key with mode 0600.
result<void> write_credentials(const std::string& folder, const std::string& name,
                               const std::string& certificate, const crypto::secret_bytes& key);

/// Writes ca.crt. Another CA's file of that name is first copied to ca-DIGEST.crt.
result<void> write_authority(const session& s, const std::string& folder, const std::string& pem);

struct issued_credentials {
  std::string certificate; ///< Both are in PEM.
  crypto::secret_bytes private_key;
};
/// Creates a key, has the node at this URL certify it for `name`, and gives that name the role.
result<issued_credentials> issue_credentials(session& s, const std::string& node,
                                             const std::string& name, const std::string& role);

} // namespace custos::cli
