#pragma once
// The host's TPM as JSON: structures of the contract's TPM inventory (ti.hosts.hardware), which the
// coordinator passes on. Octets are base64 with padding, as there. Pure.

#include "adapters/crypto/crypto.hpp"
#include "messages/host.hpp"

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

namespace custos::host {

/// Tpm.Info, and in addition `custos_endorsement_keys`: their ids. Banks that the contract has no
/// name for are left out: SHA-1.
boost::json::object tpm_document(const tpm_facts& facts);

/// EventLog.Info: the log as it is, and what it comes to. `custos_details` says why a log that does
/// not read has no banks. errc::unsupported: a log of the old form, which the contract cannot name.
result<boost::json::object> event_log_document(byte_view log);

/// EndorsementKeys.Type of the key of that id; empty: there is no such id.
std::string_view endorsement_key_type(std::string_view id);
/// EndorsementKeys.Info of the key of that id.
boost::json::object endorsement_key_document(std::string_view id,
                                             const endorsement_key_facts& facts);

/// EndorsementKeys.UnsealSpec, and in addition `custos_recipient`: the public JWK that the secret
/// is encrypted to.
struct unseal_request {
  unseal_duplicate what;
  crypto::key recipient;
};
result<unseal_request> read_unseal_request(std::string_view body, std::string key);
/// The members of an UnsealSpec alone. Errors name the member.
result<unseal_duplicate> read_unseal_spec(std::string_view body);
std::string unseal_request_document(const unseal_duplicate& what, const crypto::key& recipient);

} // namespace custos::host
