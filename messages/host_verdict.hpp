#pragma once
// What a node knows of the hosts that attest to it: the last verdict, and what was judged. Local to
// the node; never secret.

#include "messages/attestation.hpp"
#include "messages/boot_change.hpp"
#include "messages/boot_facts.hpp"
#include "messages/bytes.hpp"
#include "messages/config.hpp"
#include "messages/config_commands.hpp"
#include "messages/stated_cause.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace custos {

/// A check that said no, but was not enforced (settings: audit_only).
struct audit_finding {
  std::string check; ///< "secure-boot"
  std::string message;
  friend bool operator==(const audit_finding&, const audit_finding&) = default;
};

struct watched_image {
  std::string image;
  bool matches = false;
  friend bool operator==(const watched_image&, const watched_image&) = default;
};

/// The last word on a host.
struct host_verdict {
  std::int64_t at = 0; ///< unix seconds
  bool accepted = false;
  std::string check; ///< that said no, or the name of the error; empty if accepted
  std::string message;
  std::optional<std::uint32_t> pcr;
  std::optional<std::uint32_t> event;
  bool retryable = false;
  /// The host's key had signed what was judged: the verdict is about the host, not about somebody
  /// who uses its name.
  bool authentic = false;
  std::string image; ///< that matched; empty if none
  std::string image_version;
  std::vector<audit_finding> findings;
  /// What a person may want to know and no check refuses: data that is shown and was not measured,
  /// firmware that logs less than it measures. They change neither verdict nor token.
  std::vector<audit_finding> notes = {};
  /// Images that are only watched, and whether this boot matches them.
  std::vector<watched_image> watched_images;
  /// Of a boot that no image matches: how it differs from the nearest one, in words
  /// (attestation/boot_change.hpp). Empty: it is not known, or nothing differs.
  std::string change = {};
  /// Accepted of this host alone: id of the accepted_boot; empty: the image accounts for all of it.
  std::string accepted_boot = {};
  /// As in the token: the state of Secure Boot, and entries of the IMA log, where they were judged.
  std::optional<bool> secure_boot = {};
  std::optional<std::uint64_t> ima_entries = {};
  bool in_initramfs = false; ///< attestation/boot_phase.hpp
  bytes basis = {}; ///< The encoded basis of an accepted host's token. It is stored, but not sent.
  std::int64_t expires = 0;  ///< The end of that token, or 0 in the records of earlier releases.
  std::string firmware = {}; ///< The id and the label of an accepted host's firmware.
  std::string next_boot =
      {}; ///< The change of an announced boot that waits for approval. It is not stored.
  /// The facts of `change`. Nodes and records of earlier releases have none.
  std::optional<boot_change> change_facts = {};
  std::optional<stated_cause> cause = {}; ///< The cause of a refusal, if it has one.
  /// The name that all versions share, of the matching image or of the one that an approval would
  /// be for. Nodes and records of earlier releases have none.
  std::string image_name = {};
  /// The boot that was judged, if the evidence was authentic. It is neither stored nor sent with
  /// the verdict.
  facts_ptr boot = {};
  /// What an approval would grant although it may be as in the last accepted boot.
  std::optional<boot_change> granted_again = {};
  /// The digest of the endorsement key, if the evidence was authentic. It is stored, but not sent.
  bytes tpm = {};
  /// The software of accepted evidence. host_table::settle() moves it into the host's record.
  std::shared_ptr<const software_state> software = {};
};

/// Everything kept of a host in memory. Beside it, on disk, its last evidence.
struct host_record {
  host_id host;
  bytes ak_name;
  std::uint64_t clock = 0;         ///< TPMS_CLOCK_INFO of the newest quote of this AK
  std::uint32_t reset_count = 0;   ///< the counts are obfuscated per key: compare, never show as
  std::uint32_t restart_count = 0; ///< numbers of reboots
  std::int64_t first_seen_in_boot = 0; ///< when the first quote of the present boot came
  std::int64_t last_attested = 0;      ///< 0: never
  /// Since when the host is known to be in a state that is not accepted; 0: it is not.
  std::int64_t failed_since = 0;
  host_verdict last;
  bytes evidence_sha256; ///< of what is kept on disk; empty: nothing
  /// The last acceptance, if `last` is a later refusal.
  std::shared_ptr<const host_verdict> earlier_acceptance = {};
  /// When this node first accepted the boot of the last acceptance, or 0 if that is unknown.
  std::int64_t boot_accepted_since = 0;
  std::int64_t boots_left = 0; ///< The number of accepted boots before that one.
  /// The host has had a boot since its last acceptance that this node has not seen.
  bool has_missed_boot = false;
  std::shared_ptr<const software_record> software = {}; ///< Null if the host has sent no such log.
  std::int64_t software_at = 0;     ///< The time of the last accepted evidence with such a log.
  bool is_software_current = false; ///< That was the last accepted evidence.
  std::uint32_t rollbacks = 0;      ///< As in the earliest_state that the counts follow.
};

/// A page of records, by host id, after this one.
struct list_host_records {
  host_id after;
  std::uint32_t hosts_max = 100;
};

/// Asks for a document (JSON): the kept evidence of a host against every image.
struct explain_host {
  host_id host;
};
/// Asks for a document (JSON): the boots with which this node has accepted a host.
struct list_past_boots {
  host_id host;
};

/// Asks for the boot that a host was refused for last, as it would be accepted of it.
struct get_refused_boot {
  host_id host;
};
struct refused_boot {
  bytes ek_spki_sha256; ///< of the TPM that vouched for it
  accepted_boot boot;
  std::string whole_digest = {}; ///< Its change digest if the host had no earlier approvals.
  /// The refusal as it would be now. It has only the members that describe the boot.
  host_verdict refusal = {};
  /// What access rules would see after the approval: the image, Secure Boot, IMA and findings.
  host_verdict acceptance = {};
};
/// Judges the kept evidence of all hosts, now and with these changes.
struct simulate_changes {
  std::vector<config_command> changes;
  std::vector<host_id> hosts = {}; ///< If this is not empty, only these are judged. It is sorted.
};
/// What is known of a host is to go: its binding was erased.
struct forget_host {
  host_id host;
};
/// The ids of the cluster's members, whenever they change.
struct members_changed {
  std::vector<std::uint64_t> ids;
};
/// Another node has audit records of this one that its own log lacks.
struct node_rolled_back {};
struct json_document {
  std::string text;
};

/// What was judged of a host, for explaining and simulating: values that its quote vouched for.
struct kept_evidence {
  host_id host;
  std::int64_t at = 0;
  bytes ak_certificate;
  std::vector<pcr_value> pcrs;
  bytes event_log;
  bytes ima_log; ///< whole, or empty
  std::uint32_t reset_count = 0;
  bytes os_log = {};
};
/// A record that changed, and the evidence if that is new. To the keeper of records.
struct host_record_changed {
  host_id host;
  std::shared_ptr<const kept_evidence> evidence; ///< may be null
};

} // namespace custos
