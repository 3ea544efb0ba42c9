#pragma once
// Messages of the host agent: between its actors, its management API and its local consumers.
// In-process only.

#include "messages/attestation.hpp"
#include "messages/bytes.hpp"
#include "messages/host_services.hpp"
#include "messages/secrets/secret_bytes.hpp"
#include "messages/software_standing.hpp"
#include "messages/stated_cause.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace custos {

/// Asks the TPM actor who it is: makes or loads the attestation key.
struct get_tpm_identity {
  bool ak_only = false; ///< without the endorsement key, which some TPMs take seconds to make
  /// If set, the answer has the endorsement key of this kind, or none unless that has a
  /// certificate.
  std::string ek = {};
  bool only_if_quick = false; ///< The TPM must not make an RSA key for the answer.
};
struct tpm_identity {
  bytes ek_certificate;                ///< as in NV; may be empty
  bytes ek_public;                     ///< TPMT_PUBLIC
  bytes ak_public;                     ///< TPMT_PUBLIC
  std::vector<bytes> ek_intermediates; ///< DER, from the EK's issuer upwards; may be empty
  bytes ak_name;                       ///< Name of the attestation key (TPM 2.0 Part 1, 16)
  bool is_ek_slow = false; ///< The endorsement key was left out because of only_if_quick.
};
struct activate_credential {
  bytes credential_blob;
  bytes encrypted_secret;
  std::string ek = {}; ///< As in get_tpm_identity.
};
struct credential_activated {
  crypto::secret_ptr secret;
};
/// TPMS_CLOCK_INFO's counts as this attestation key shows them: they tell boots apart, no more.
struct boot_mark {
  std::uint32_t reset_count = 0;
  std::uint32_t restart_count = 0;
};
struct make_quote {
  bytes qualifying_data;
  std::uint64_t ima_first = 0;  ///< entries of the IMA log to leave out ...
  std::uint32_t ima_resets = 0; ///< ... if the quote has this resetCount
  /// Of the challenge: what to quote, and whether the node takes logs of format 2.
  std::vector<std::uint16_t> banks = {};
  std::size_t ima_bytes_max = SIZE_MAX; ///< The nodes have refused larger parts of the IMA log.
};
struct quote_made {
  bytes quote;
  bytes signature;
  std::vector<pcr_value> pcrs;
  bytes event_log;
  bytes ima_log = {};          ///< read after the quote: it covers at least what was quoted
  std::uint64_t ima_first = 0; ///< entries that were left out
  boot_mark boot = {};
  bytes ak_name = {};    ///< of the key that signed
  bytes os_log = {};     ///< what systemd measured; empty where it measures nothing
  bool ima_more = false; ///< the IMA log goes on behind `ima_log`
  bytes boot_state = {}; ///< A digest of the attestation key and the PCRs that keys are sealed to.
};

/// Uses the attestation key as the initramfs does, which has none of the TPM's passwords.
struct rehearse_boot {};
struct boot_rehearsal {
  std::string problem;            ///< Why the key cannot be used. It is empty if it can.
  bool needs_certificate = false; ///< The initramfs could not enrol the key again.
};

/// A file's ciphertext was rewrapped, so a key in the TPM must be found by the new one.
struct ciphertext_replaced {
  std::string provider;
  bytes context, before, after;
};

/// What the management API tells of the TPM.
struct get_tpm_facts {};
struct tpm_facts {
  std::uint32_t major_version = 0;
  std::uint32_t minor_version = 0;
  bool active = false;          ///< its storage and endorsement hierarchies are enabled
  std::string manufacturer;     ///< "IFX"; empty if it does not say
  std::string model;            ///< its maker's text
  std::string firmware_version; ///< "7.2.1.0"
  std::vector<pcr_value> pcrs;  ///< all, of all active banks
  /// Ids: "rsa-2048", "ecc-p256".
  std::vector<std::string> endorsement_keys;
};
struct get_endorsement_key {
  std::string key; ///< id
};
struct endorsement_key_facts {
  bytes public_area;                ///< TPM2B_PUBLIC
  bytes name;                       ///< TPM2B_NAME
  bytes qualified_name;             ///< TPM2B_NAME
  bytes certificate;                ///< as in NV; may be empty
  std::vector<bytes> intermediates; ///< DER, from the certificate's issuer upwards; may be empty
};
/// A secret that somebody sealed for an endorsement key, as TPM2_Import takes it (Part 3, 13.3).
struct unseal_duplicate {
  std::string key;    ///< id of the endorsement key
  bytes public_area;  ///< TPM2B_PUBLIC
  bytes private_area; ///< TPM2B_PRIVATE, with an outer wrap only
  bytes seed;         ///< TPM2B_ENCRYPTED_SECRET
  bytes pcrs;         ///< TPML_PCR_SELECTION; empty: no policy of PCRs
  bytes pcr_digest;   ///< TPM2B_DIGEST; empty: what the PCRs are now
};
struct duplicate_unsealed {
  crypto::secret_ptr secret;
};

/// Seals a secret of up to 64 octets to what the machine has booted: to the present values of the
/// PCRs that are quoted, except those that change while it runs.
struct seal_to_boot {
  crypto::secret_ptr secret;
};
/// Useless outside the TPM that made it. Sent to the TPM actor, it asks for the secret.
struct sealed_to_boot {
  bytes public_area;  ///< TPM2B_PUBLIC
  bytes private_area; ///< TPM2B_PRIVATE
  bytes parent_name;
  std::uint32_t pcrs = 0; ///< mask, of the SHA-256 bank
};
struct boot_secret {
  crypto::secret_ptr secret;
};

struct attest_now {};
/// Attests the host, and tells the node what it will boot next. From root's `custos-host announce`.
struct announce_boot {
  predicted_boot next;
};
struct get_host_status {};
struct host_status {
  std::string host;
  std::string state; ///< "unconfigured", "attesting", "attested", "failed"
  std::string image;
  std::string image_version;
  std::int64_t token_expires = 0; ///< unix seconds
  std::int64_t last_attested = 0;
  std::int64_t next_attempt = 0;
  std::uint64_t services_revision = 0;
  std::string services_fingerprint;
  std::string error; ///< why the last attempt failed; empty if it did not
  std::string check;
  std::optional<std::uint32_t> pcr;
  std::optional<std::uint32_t> event;
  bool retryable = false;             ///< a new quote may cure the failure
  std::string ak_name;                ///< hex; empty until the TPM has told
  std::optional<boot_mark> boot;      ///< of the last quote
  std::string notice;                 ///< of the last evidence, what to know of it; usually empty
  bool knows_unmarked_initrd = false; ///< As in the last attestation_granted.
  std::optional<stated_cause> cause = {}; ///< The cause of `error`.
  std::string tpm_fingerprint = {}; ///< Of the endorsement key in use, once the agent has read it.
  bytes boot_state = {};            ///< As in the last quote_made.
  std::optional<software_standing> software = {}; ///< As in the last attestation_granted.
};

/// For local consumers.
struct request_key {
  std::string provider;
  std::uint32_t key_bytes = 32;
  bytes ciphertext; ///< empty: generate a key
  bytes context;
  std::string owner = {}; ///< The owner of a new key. If it is empty, the provider decides.
  std::string label = {}; ///< Tells the register of keys what the key opens. It may be empty.
};
struct key_ready {
  crypto::secret_ptr key;
  bytes ciphertext;                    ///< of a generated key
  std::uint32_t days_without_node = 0; ///< for which the provider lets it be kept
  bool is_unsure = false;              ///< As in key_service_answer.
};

/// A key of the consumer's own, to become a ciphertext.
struct put_key {
  std::string provider;
  crypto::secret_ptr key; ///< kek_bytes_min to kek_bytes_max
  bytes context;
  std::string owner = {}; ///< As in request_key.
  std::string label = {}; ///< As in request_key.
};
struct key_put {
  bytes ciphertext;
};

/// One call to the key service, with the host's token and its connection.
struct call_key_service {
  std::string method; ///< "GET" or "POST"
  std::string path;   ///< "/keys/v1/..."
  std::string body;
  std::string label = {}; ///< As in request_key.
  std::string node = {};  ///< If this is not empty, only the node with this URL is asked.
};
/// Of an answer with status 200; any other one is an error.
struct key_service_answer {
  std::string body;
  bool is_unsure = false; ///< The node may be behind, so its answer must not end a kept key.
  std::string node = {};  ///< The URL of the node that has answered.
};

/// The background rewrap of ciphertexts on this host. Times in unix seconds, 0: never.
struct rewrap_now {};
struct get_rewrap_status {};
struct rewrap_problem {
  std::string file;
  std::string message;
};
inline constexpr std::size_t rewrap_problems_max = 20; ///< that are told; all are counted
struct rewrap_status {
  bool configured = false;
  std::int64_t last_check = 0;  ///< that could ask the key service
  std::int64_t last_rewrap = 0; ///< of at least one file
  std::int64_t next_check = 0;
  std::uint64_t files = 0;     ///< seen by the last check
  std::uint64_t pending = 0;   ///< of them under an older primary key, and not damaged
  std::uint64_t rewrapped = 0; ///< since this host was set up
  std::uint64_t failed = 0;    ///< files that could not be read, opened or replaced
  std::vector<rewrap_problem> problems;
  std::string error;      ///< why the last check could not be made; empty if it could
  std::int64_t rekey = 0; ///< The latest rekey that the host knows of.
  /// The primary keys of the pending files, except those that a node has refused for good.
  std::vector<std::string> unmoved_keys;
  bool has_old_files = false; ///< No check since that rekey has found all files moved.
};

} // namespace custos
