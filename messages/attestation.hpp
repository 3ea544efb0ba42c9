#pragma once
// What hosts and the Attestation Service say to each other, decoded (RFC 9334: Attester, Verifier).

#include "messages/bytes.hpp"
#include "messages/next_boot.hpp"
#include "messages/software_standing.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace custos {

/// Names a host: 1-128 characters of [A-Za-z0-9._-].
using host_id = std::string;

/// POST /attestation/v1/attestation-keys, decoded.
struct attestation_key_request {
  host_id host;
  bytes ek_certificate;                ///< DER as read from NV, padding allowed; may be empty
  std::vector<bytes> ek_intermediates; ///< DER; may be empty
  bytes ek_public;                     ///< TPMT_PUBLIC
  bytes ak_public;                     ///< TPMT_PUBLIC
};

/// The answer: what TPM2_ActivateCredential takes, and the AK certificate encrypted under the
/// protected secret (AES-256-GCM, key = HKDF-like SHA-256("custos-ak-certificate-v1" || secret)).
struct attestation_key_issued {
  bytes credential_blob;       ///< TPM2B_ID_OBJECT, marshalled
  bytes encrypted_secret;      ///< TPM2B_ENCRYPTED_SECRET, marshalled
  bytes encrypted_certificate; ///< nonce(12) || ciphertext || tag(16) of the DER AK certificate
};

/// A challenge: fresh nonce and the ticket that proves, to any node, that it is ours.
struct challenge {
  bytes nonce;              ///< 32 bytes
  std::string ticket;       ///< opaque, base64url
  std::int64_t expires = 0; ///< unix seconds
  /// TPM_ALG_IDs of the banks to quote, where the TPM has them. Empty: a node of format 1, which
  /// wants all but SHA-1 and takes none of the members of evidence that format 2 added.
  std::vector<std::uint16_t> banks = {};
  bool takes_next_boot = false; ///< the node judges the member `next_boot` of evidence
  bool takes_boot_menu = false; ///< Older nodes refuse an announcement that has a `menu`.
  bool judges_software = false; ///< All nodes take the member `software_receipt` of evidence.
};

/// The value of one PCR as the host read it.
struct pcr_value {
  std::uint16_t bank = 0; ///< TPM_ALG_ID
  std::uint32_t pcr = 0;
  bytes value;
};

inline constexpr std::size_t software_receipt_bytes_max = 96U << 10U;

/// POST /attestation/v1/tokens, decoded.
struct evidence {
  host_id host;
  std::string ticket;
  bytes ak_certificate; ///< DER, ours
  bytes quote;          ///< TPMS_ATTEST as signed
  bytes signature;      ///< TPMT_SIGNATURE
  std::vector<pcr_value> pcrs;
  bytes event_log;     ///< TCG binary log
  bytes transport_key; ///< SubjectPublicKeyInfo DER, P-256
  bytes ima_log = {};  ///< IMA log, ASCII or binary, from entry `ima_first` on; may be empty
  std::uint64_t ima_first = 0; ///< entries left out because they were judged before in this boot
  bool reporting = false;      ///< a token for reporting to others is asked for, too
  // Format 2:
  bytes os_log = {};            ///< what systemd measured (TCG CEL 1.0 as JSON); may be empty
  std::string ima_receipt = {}; ///< of a node: it judged the entries that are left out
  bool ima_more = false;        ///< the IMA log goes on behind `ima_log`: a receipt is asked for
  std::optional<predicted_boot> next_boot = {}; ///< announced, where the node takes that
  /// If this is set, the host asks for a verdict on its software. It is empty for a whole log.
  std::optional<std::string> software_receipt = {};
};

struct attestation_granted {
  std::string token;        ///< JWS compact
  std::int64_t expires = 0; ///< unix seconds
  std::string image;        ///< name of the base image that matched
  std::string image_version;
  std::string reporting_token = {}; ///< JWS compact; empty unless asked for
  std::uint64_t ima_entries = 0;    ///< entries of the IMA log judged so far in this boot
  /// Proves to any node that they were judged; opaque, base64url. Where the evidence said that more
  /// of the log is to come, this is all that is granted: the token is empty.
  std::string ima_receipt = {};
  std::optional<next_boot_answer> next_boot = {}; ///< where the evidence announced one
  host_id host = {}; ///< The name in the token, for the audit log. It is not sent.
  /// True if the image lists initrds that mark no phase, and this boot's is known to be one.
  bool knows_unmarked_initrd = false;
  std::optional<software_standing> software = {}; ///< It is set if the evidence has asked for it.
  /// As `ima_receipt`. It is empty after a renewal, and if the next evidence needs the whole log.
  std::string software_receipt = {};
};

} // namespace custos
