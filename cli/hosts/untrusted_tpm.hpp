#pragma once
// Trusts the TPM of one host, for which no CA vouches.

#include "cli/session.hpp"
#include "messages/protocol/host_report.hpp"

namespace custos::cli {

struct untrusted_tpm {
  std::string public_key; ///< The endorsement key in PEM.
  std::string digest;     ///< The SHA-256 of that key in hex.
  std::string issuer;
  bool is_replacement = false; ///< The host is bound to another TPM.
  bool is_bound = false;       ///< The host is bound to this TPM or another.
};

/// Returns the endorsement key that the host attests with. For an earlier agent, it returns the one
/// that the host is bound to, or else the one that such an agent uses by default.
result<untrusted_tpm> read_untrusted_tpm(session& s, const std::string& host);

/// Returns the endorsement key that the host attests with. Fails for earlier agents and
/// coordinators.
result<untrusted_tpm> read_used_key(session& s, const std::string& host);

/// Returns the ids of the keys that a host's TPM lists. RSA is left out if `used` is another kind
/// of key, because the TPM might take minutes to make it.
result<std::vector<std::string>> listed_key_ids(session& s, const std::string& host,
                                                const result<untrusted_tpm>& used);

/// Returns the name under which trust_one_tpm() lists a key.
std::string listed_name_of(const std::string& host, const std::string& digest);

/// Lists the key as trusted, and returns the host's status afterwards.
result<protocol::host_report> trust_one_tpm(session& s, const std::string& host,
                                            const untrusted_tpm& tpm);

/// Has the host attest, and returns its status afterwards.
result<protocol::host_report> attest_again(session& s, const std::string& host);

/// Does the same after all nodes have the newest configuration.
result<protocol::host_report> attest_after_change(session& s, const std::string& host);

} // namespace custos::cli
