#pragma once
// custos-host get-key, put-key, exec (docs/hosts/keys-for-programs.md), join and announce. Each
// gives an exit code, or says what went wrong.

#include "actors/host/client/agent_client.hpp"
#include "messages/next_boot.hpp"
#include "runtime/host/consumer/key_output.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace custos::runtime {

struct key_source {
  std::string provider;   ///< may be empty where a ciphertext names it
  std::string ciphertext; ///< file
  /// Bound to the key; nothing: what FILE.context holds.
  std::optional<std::string> context;
  std::string owner = {};  ///< The owner of a new key. If it is empty, the provider decides.
  std::string disk = {};   ///< The device that the key opens, for the register of keys.
  bool is_private = false; ///< Only its owner may read a new ciphertext.
};

struct get_key_options {
  key_source from;
  bool create = false;        ///< where the ciphertext file is not there
  std::string ciphertext_out; ///< for a new key, without `from.ciphertext`
  unsigned key_bytes = 32;
  bool has_key_bytes = false; ///< The option was given, so an existing key must have this length.
  std::string name;    ///< If it is set, the key is in /etc/custos/keys and is created if needed.
  bool is_new = false; ///< A named key is created even if the register has one for that name.
  bool was_looked_up = false; ///< The caller has searched the register for a missing key.
  key_output to;
};
result<int> get_key(const host::agent_address& agent, const get_key_options& o);

/// Does the same for a key in /etc/custos/keys. Restores a lost file from the register, or fails.
result<int> get_named_key(const host::agent_address& agent, get_key_options o);

struct put_key_options {
  key_source to;
  std::string in = "-";       ///< file with the key, or - for standard input
  std::string format = "raw"; ///< or hex, base64
};
result<int> put_key(const host::agent_address& agent, const put_key_options& o);

struct exec_options {
  std::vector<std::string> keys; ///< "NAME=FILE"
  std::vector<std::string> command;
};
/// Does not return where the program could be started.
result<int> exec_with_keys(const host::agent_address& agent, const exec_options& o);

struct join_options {
  std::string token; ///< or - for standard input
  std::string url;   ///< of this host; empty: the agent knows
};
result<int> join_cluster(const host::agent_address& agent, const join_options& o);

struct announce_options {
  /// What the machine measures when it boots next.
  std::function<result<predicted_boot>()> predict;
  /// For hooks of packages: says only what a person has to know, on standard error. Nothing where
  /// no agent runs, or the host has not joined. The exit code is always 0: a kernel is to be
  /// installed whatever a node thinks of it.
  bool quiet = false;
};
result<int> announce_next_boot(const host::agent_address& agent, const announce_options& o);

struct vm_options {
  std::string name; ///< of the machine; empty for commands about all
  std::string provider = "machines";
};
/// Becomes the program that drives libvirt, which is a package of its own. errc::unavailable: it is
/// not installed.
result<int> run_vm_command(const host::agent_address& agent, const std::string& command,
                           const vm_options& o);

/// Of the agent's answer to status and attest.
bool is_attested(json::object& answer);

/// The key of a ciphertext file, from the agent.
result<crypto::secret_bytes> open_key(const host::agent_address& agent, const key_source& from);

/// Fails with errc::already_exists unless the existing ciphertext has the kind of owner and the
/// mode that `of` asks for.
result<void> check_existing_ciphertext(const key_source& of);

} // namespace custos::runtime
