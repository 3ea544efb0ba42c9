#pragma once
// Options about the node key, for the commands that work on the data directory of a stopped node.

#include "cli/session.hpp"
#include "cluster/secrets/node_key.hpp"

#include <string>

namespace custos::cli {

/// Returns the TCTI of this machine's TPM.
std::string own_tcti();

/// As typed.
struct node_key_arguments {
  std::string source = "file";
  std::string pcrs;
  std::string passphrase_file;
  std::string tcti = own_tcti();
  bool is_chosen = false; ///< --node-key was given.
};

/// --tcti and --node-key-passphrase-file: what opening a data directory may need.
void add_node_key_access(CLI::App* command, node_key_arguments& a);
/// The same, and --node-key and --node-key-pcrs: how a new directory keeps its node key.
void add_node_key_choice(CLI::App* command, node_key_arguments& a);

/// errc::invalid_argument names the option.
result<cluster::node_key_request> node_key_request_of(const node_key_arguments& a);
/// Takes the protection that a data directory has. Fails if a new key cannot be protected so.
result<void> keep_node_key_choice(const std::string& data_dir, cluster::node_key_request& request);

/// Says what a key in a file means.
void warn_of_key_file(const session& s, const cluster::node_key_choice& choice);

void add_node_key_commands(command_set& commands, CLI::App* group);

} // namespace custos::cli
