#pragma once
// Commands of local consumers: they ask the running agent over its socket and end. Thread rule: one
// thread, blocking.

#include "adapters/json/json.hpp"
#include "messages/error.hpp"
#include "messages/protocol/keyprovider/register/own_keys.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <boost/json/fwd.hpp>
#include <string>

namespace custos::host {

/// Locked memory that does not get into a core dump, for a command that handles keys; says so on
/// standard error where it cannot be locked.
void prepare_for_keys();

/// Where the agent is, and how long it may be away, or the host not attested, before that counts.
struct agent_address {
  std::string socket;
  unsigned wait_s = 0;
  /// The longest wait for one answer. The default is more than the agent takes for anything.
  unsigned answer_s = 110;
};

/// The agent's answer to one question. Its refusal is an error, too.
result<json::object> ask_agent(const agent_address& where, const crypto::secret_bytes& question);
result<json::object> ask_agent(const agent_address& where, const boost::json::object& question);

/// Sends an operation without arguments, and returns the agent's answer unread.
result<crypto::secret_bytes> ask_plainly(const agent_address& where, const char* op);
/// Parses the answer to "status", "attest" or "rewrap". Fails if it is a refusal.
result<json::object> read_status(const crypto::secret_bytes& line);

/// What the agent says of its host, as host::json_of has it.
result<json::object> ask_status(const std::string& socket);
/// Returns the same, after a new attestation if `attest_first` is set.
result<json::object> ask_status(const agent_address& where, bool attest_first);

/// The member "key" of an answer.
result<crypto::secret_bytes> key_of(json::object& answer);

/// Returns this host's entries in the register of keys. Fails with errc::unsupported if the agent
/// or the node is of an earlier release.
result<keyprovider::own_keys> ask_own_keys(const agent_address& where,
                                           const keyprovider::own_key_query& query);

} // namespace custos::host
