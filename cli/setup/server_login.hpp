#pragma once
// The logins that `custos init` and `custos login --local` store on a server. They are protected
// like the server's other keys, and end when it leaves the site.

#include "cli/session.hpp"

#include <filesystem>
#include <string>

namespace custos::cli {

/// Returns whether the login in this folder was made for the server that stores it.
bool is_login_of_server(const std::filesystem::path& folder);

/// Writes the private key of a login, given in PEM. The TPM seals it if the certificate makes it
/// the login of this server, and the node key is in the TPM too.
result<void> write_login_key(const std::filesystem::path& folder, const std::string& certificate,
                             const crypto::secret_bytes& key);

/// Returns the certificate and key that the options name, and fails if a sealed key does not open.
/// If they are this server's login, it also seals a key that is still in plaintext, and calls
/// register_login_of_init(). Those two are tried again by the next command if they fail.
result<http::tls_identity> load_login(const global_options& options);

/// Records in the list of accepted keys that the stored login of `custos init` is on this server,
/// which the list does not know after a rekey or an upgrade. `caller` calls this server's node. It
/// does nothing if there is no such login, and fails if the nodes cannot change the list.
result<void> register_login_of_init(session& caller);

} // namespace custos::cli
