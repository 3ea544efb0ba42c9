#pragma once
// The stored login: the coordinator's URL and the files that --ca, --cert and --key would name.

#include "cli/session.hpp"
#include "messages/protocol/era/era_memory.hpp"

#include <filesystem>
#include <map>
#include <string>

namespace custos::cli {

/// Returns the site that --site or CUSTOS_SITE names, which is empty for the default one.
std::string selected_site();
/// Returns the command line that runs `custos` with these words for that site.
std::string command_for_site(const std::string& words);

/// Returns $XDG_CONFIG_HOME/custos or ~/.config/custos, or sites/$CUSTOS_SITE below that. Fails if
/// neither variable is set.
result<std::filesystem::path> settings_folder();
/// Returns the folder of the stored login, which need not exist.
result<std::filesystem::path> context_folder();

/// Returns the URL of each stored login by the name of its site, which is empty for the default.
result<std::map<std::string, std::string>> stored_sites();

/// Writes the coordinator's URL and the trusted certificates into a context's folder.
result<void> write_servers(const std::filesystem::path& folder, const std::string& coordinator,
                           const std::string& trusted_pem);
/// Writes the caller's certificate and key into it. The certificate is written last.
result<void> write_identity(const std::filesystem::path& folder, const std::string& certificate,
                            const crypto::secret_bytes& key);
/// Returns whether write_identity() has finished for this folder.
bool has_identity(const std::filesystem::path& folder);

/// Fills the options that are empty from the context in `folder`. Changes nothing if there is none.
void apply_context(const std::filesystem::path& folder, global_options& options);
/// Does the same with the stored login.
void apply_stored_context(global_options& options);

/// Returns the eras that the login in this folder has seen. It warns if their file fails.
std::shared_ptr<protocol::era_memory> eras_of_login(const std::filesystem::path& folder);

/// Returns the replaced certificates that the login trusts for audit logs only, in PEM.
result<std::string> read_former_signers(const std::filesystem::path& folder);
/// Adds the certificates in `pem`, which may be empty, to them.
result<void> add_former_signers(const std::filesystem::path& folder, const std::string& pem);

} // namespace custos::cli
