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
  std::string source = "tpm";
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
/// Does the same for a node that is about to be created, and also fails if that would ignore an
/// option, or needs a TPM that this machine lacks.
result<cluster::node_key_request> new_node_key_request(const node_key_arguments& a);
/// Does the same for a node that replaces the one in `data_dir`. Without options it keeps that
/// node's protection, unless that is a file which nobody has asked for.
result<cluster::node_key_request> replacing_node_key_request(const std::string& data_dir,
                                                             const node_key_arguments& a);

/// Returns false also if the directory has no node, or cannot be read.
bool has_node_key_in_tpm(const std::string& data_dir);

/// If the new node key is in a file, this warns of that and records that it was asked for.
void note_key_file(const session& s, const std::string& data_dir,
                   const cluster::node_key_choice& choice);

void add_node_key_commands(command_set& commands, CLI::App* group);

} // namespace custos::cli
