#pragma once
// The configuration of a trust authority: plain objects, and the immutable snapshot that services
// read. Written only through the config_store actor; validated by
// messages/configuration/config_codec.

#include "messages/bytes.hpp"
#include "messages/object_index.hpp"
#include "messages/software.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace custos {

/// Names of objects: 1-128 characters of [A-Za-z0-9._-], starting with a letter or digit.
inline constexpr std::size_t object_name_bytes_max = 128;

/// How strictly EK certificates under a CA are held to the TCG EK Credential Profile 2.6.
enum class ek_profile : std::uint8_t {
  tcg = 1, ///< SAN with manufacturer, model, version; EKU, if present, is tcg-kp-EKCertificate
  relaxed, ///< SAN and EKU may be missing or of another kind, as some clouds issue them
};

/// A TPM vendor's certificate chain, managed as one unit; DER, from the root to the issuer.
struct tpm_ca {
  std::string name;
  std::vector<bytes> certificates;
  ek_profile profile = ek_profile::tcg;
  std::vector<bytes> crls = {}; ///< DER CertificateList (RFC 5280, 5), of CAs of this chain
};

/// One trusted endorsement key, by the SHA-256 of its SubjectPublicKeyInfo (DER).
struct endorsement_key {
  std::string name;
  bytes spki_sha256;                    ///< 32 bytes
  std::optional<bytes> certificate;     ///< DER, as imported, for display
  std::optional<bytes> public_key = {}; ///< SubjectPublicKeyInfo DER, as imported, for display
};

/// A TPM, or one attestation key, that is refused whatever else vouches for it: by model and
/// firmware when a flaw becomes known, by key when one was stolen. It applies where every member
/// that is not empty fits; at least one is not empty.
struct denial {
  std::string name;
  std::string manufacturer; ///< TPMManufacturer as in the EK certificate's SAN, "id:49465800"
  std::string model;        ///< TPMModel
  std::string firmware;     ///< TPMVersion, "id:0007"
  std::string serial;       ///< of the EK certificate, lower-case hex without leading zeros
  bytes ek_spki_sha256;     ///< 32 octets
  bytes ak_name;            ///< Name of an attestation key (TPM 2.0 Part 1, 16)
  std::string reason;       ///< for people; told to the host
  std::vector<bytes> other_keys = {}; ///< Further endorsement keys of the TPM in ek_spki_sha256.
};

/// A key that tokens are signed with. Its life: published from the start, signs between
/// `signs_from` and `signs_until`, verifies until `expires`. Unix seconds.
struct token_key {
  std::string name;         ///< `kid`
  std::string algorithm;    ///< "ES256", "ES384", "PS256" or "RS256"
  bytes public_key;         ///< SubjectPublicKeyInfo, DER
  bytes sealed_private_key; ///< PKCS#8 sealed under the cluster data key, as sealed_secret holds it
  std::int64_t signs_from = 0;
  std::int64_t signs_until = 0;
  std::int64_t expires = 0;
};

/// A data key of the cluster: what is secret in the configuration is sealed under one. The key that
/// was made with the cluster has no such object.
struct data_key {
  std::string name;         ///< id of the key, 8 hex digits
  std::int64_t created = 0; ///< unix seconds; of two the newer seals
  /// By name of the node: the key as JWE to the node's TLS key.
  std::map<std::string, std::string> wrapped;
};

/// What the dates of certificates of TPMs count for: EK certificates outlive their makers' CAs.
enum class certificate_dates : std::uint8_t {
  enforced = 1,   ///< every certificate of the path is valid now
  ek_may_expire,  ///< the EK certificate may have expired
  any_may_expire, ///< so may the CAs above it
};

/// How EAR claims are spelled: as deployed libraries read them, or as the draft has it. `veraison`
/// is dotted under the profile that those libraries insist on.
enum class ear_spelling : std::uint8_t { dotted = 1, underscored, both, veraison };

/// Settings of the Attestation Service; times in seconds, sizes in bytes.
struct attestation_settings {
  bool require_endorsement_keys = false;
  bool require_certificate_validation = true;
  bool allow_sha1 = false;
  std::uint32_t challenge_life_s = 60;
  std::uint32_t token_life_s = 8 * 3600;
  std::uint32_t ak_certificate_life_s = 30 * 24 * 3600;
  std::uint32_t evidence_bytes_max = 4U << 20U;
  std::uint32_t event_log_bytes_max = 2U << 20U;
  std::uint32_t events_max = 16384;
  // Members from here on are written to documents only where they are not the default, so that
  // documents of older versions stay canonical.
  certificate_dates ek_certificate_dates = certificate_dates::enforced;
  bool require_crls = false;            ///< every CA of an EK's path needs a CRL that is current
  bool allow_sha1_certificates = false; ///< old makers' CAs signed with SHA-1
  bool require_safe_clock = false;      ///< TPMS_CLOCK_INFO.safe must be set
  std::uint32_t ima_log_bytes_max = 4U << 20U;
  std::uint32_t reporting_token_life_s = 3600;
  std::uint32_t evidence_hosts_max = 10000; ///< hosts whose last evidence a node keeps
  ear_spelling ear_claims = ear_spelling::dotted;
  /// Checks that are judged and reported, not enforced: of "clock", "secure-boot", "ima-log".
  std::vector<std::string> audit_only;
  /// False: nodes attest no host and release no key; what administrators do goes on.
  bool services_enabled = true;
  /// A bank that is quoted and that the firmware's log knows nothing of refuses nobody.
  bool allow_unextended_banks = false;
  /// If false, nodes attest only hosts that the coordinator or an administrator bound to a TPM.
  bool open_enrolment = true;
  /// This has no effect. Stored settings may have it, and it is part of their fingerprint.
  bool strict_changes = false;
};

/// How the events of one PCR are judged (design: attestation, section 5).
enum class pcr_form : std::uint8_t {
  exact = 1, ///< the PCR has one of `values`
  ordered,   ///< the log's digests of this PCR are `events`, in order
  set,       ///< every digest of this PCR is among `events`
  ignored,   ///< quoted and replayed, not judged; named in the token
};

struct image_event {
  std::uint32_t type =
      0;            ///< TCG event type (PC Client PFP 1.06, table 27); a hint, not judged alone
  bytes digest;     ///< in the image's bank
  std::string hint; ///< readable description; never judged
};

struct pcr_policy {
  std::uint32_t pcr = 0; ///< 0-23, never 16 or 23
  pcr_form form = pcr_form::ordered;
  std::vector<bytes> values;
  std::vector<image_event> events;
};

/// What an image demands of UEFI Secure Boot, judged from the events of PCR 7 (check 16).
struct secure_boot_demand {
  bool enabled = true; ///< the state that is demanded
  /// SHA-256 of the EFI_SIGNATURE_DATA payloads (certificates as DER, or image hashes as they are)
  /// that may have authorised something that ran; empty: any that the firmware accepted.
  std::vector<bytes> authorities;
  /// SHA-256 image hashes that dbx must hold at least.
  std::vector<bytes> revoked;
  /// What is only noted otherwise refuses: DMA protection that is off or lowered, and events of
  /// makers' own types in PCR 7.
  bool strict = false;
};

/// Files, by path, that IMA may have measured, each with its accepted digests (algorithm by size).
struct ima_file {
  std::string path; ///< any octets but zero, as the kernel has them
  std::vector<bytes> digests;
};

/// What an image demands of the IMA log (check 17). Every entry of the log must be accounted for:
/// by a file, a signature of a signer, a buffer, or an ignored path.
struct ima_policy {
  std::vector<ima_file> files;
  std::vector<bytes> signers;       ///< SubjectPublicKeyInfo, DER, of keys that sign files
  std::vector<ima_file> buffers;    ///< `ima-buf` entries, by name ("kexec-cmdline")
  std::vector<std::string> ignored; ///< path prefixes that are not judged; named in the token
  /// A file that changed while it was measured is noted and refuses nobody. Its path is not
  /// measured: any file may be behind it.
  bool note_violations = false;
};

/// What a host that is attested may change of its next boot without a person (docs/hosts/boots.md).
struct update_rule {
  /// Certificates, DER: whatever the firmware or the boot loader starts, and did not start when the
  /// host attested last, is signed by one of them or under it.
  std::vector<bytes> signers;
  /// Arguments that the kernel may have beside its present ones, with '*' for any characters.
  std::vector<std::string> command_lines;
};

/// The value that a PCR has in a boot that was accepted; of the image's bank.
struct accepted_pcr {
  std::uint32_t pcr = 0;
  bytes value;
  friend bool operator==(const accepted_pcr&, const accepted_pcr&) = default;
};

/// The firmware of one machine, as its boot has measured it (attestation/boot/firmware.hpp).
struct firmware_entry {
  std::string id;                 ///< A short digest of `pcrs`.
  std::string label;              ///< The version that the log claims. It is never compared.
  std::vector<accepted_pcr> pcrs; ///< The values of PCRs 0, 2, 3 and 6, which count only together.
  /// Alternatives for PCRs 1, 5 and 7. Each is a value, or a digest that omits the host's own data.
  std::vector<accepted_pcr> settings;
};

enum class part_kind : std::uint8_t {
  settings = 1,      ///< PCR 1
  disk_settings,     ///< PCR 5
  signers,           ///< PCR 7 without its two revocation lists
  dbx,               ///< the firmware's revocation list
  sbat_level,        ///< shim's revocation list
  secure_boot_state, ///< all of PCR 7, by value
  certificate,       ///< a certificate that hosts may append to db and KEK
  dbx_updates,       ///< the permission to append to dbx
};

/// Something that an image accepts or refuses independently of the firmware and the software
/// (protocol/attestation/image_parts.hpp).
struct image_part {
  std::string id; ///< A short digest of the kind and the measurements.
  part_kind kind = part_kind::settings;
  std::string label = {}; ///< A description for people. It is never compared.
  bytes digest = {};
  /// The measurements of signers. One without a digest stands for an accepted revocation list.
  std::vector<image_event> events = {};
  bool any_order = false; ///< The events are a set.
  /// It counts only while the golden hosts of some version of the image have it.
  bool inherited = false;
  /// It is inherited, and no such version is left. Snapshots derive this, and it is never stored.
  bool has_lapsed = false;
};

struct boot_rule;           // messages/boot_rule.hpp
struct secure_boot_updates; // messages/secure_boot_updates.hpp

/// A state of boot that is accepted.
struct base_image {
  std::string name;
  std::string version;
  std::string bank = "sha256"; ///< PCR bank the digests are of: sha1, sha256, sha384, sha512
  std::vector<pcr_policy> pcrs;
  std::optional<secure_boot_demand> secure_boot = {};
  std::optional<ima_policy> ima = {};
  /// Judged and reported for every host, but no host is granted or refused anything by it.
  bool audit_only = false;
  /// The image that this is a version of; empty: it stands under its own name (image_name).
  std::string version_of = {};
  std::optional<update_rule> updates = {}; ///< none: every other boot waits for a person
  /// If set, a boot whose PCRs 4, 8 and 9 differ from `pcrs` passes if it follows this rule.
  std::shared_ptr<const boot_rule> rule = {};
  /// If set, PCR 7 may differ from `pcrs` by these updates.
  std::shared_ptr<const secure_boot_updates> allowed_updates = {};
  /// This version is deleted after so many days without use, unless it is the newest. 0 is never.
  std::uint32_t retire_after_days = 0;
  /// The digests of initrds that are known not to mark their end (attestation/boot_phase.hpp).
  std::vector<bytes> unmarked_initrds = {};
  std::vector<firmware_entry> own_firmware = {}; ///< The firmware of the golden hosts.
  std::vector<firmware_entry> firmware = {};     ///< Further firmware, in the order of approval.
  std::vector<firmware_entry> withdrawn_firmware = {}; ///< This is refused despite any approval.
  std::vector<image_part> parts = {};                  ///< Further parts, in the order of approval.
  std::vector<image_part> withdrawn_parts = {};        ///< These are refused despite any approval.
};

/// The name that versions share, by which access rules know them.
inline const std::string& image_name(const base_image& image) {
  return image.version_of.empty() ? image.name : image.version_of;
}

/// How a provider's primary key is used (design: keys, words).
enum class primary_key_mode : std::uint8_t {
  automatic = 1, ///< remote from KMIP 1.2 on, else local
  local,         ///< fetched with Get, AES-KWP here
  remote,        ///< the server Encrypts and Decrypts
};

struct key_server {
  std::string name;
  std::string host;
  std::uint16_t port = 5696;
};

/// A secret encrypted under a data key of the cluster; safe to store and to send.
struct sealed_secret {
  bytes sealed; ///< as cluster/secrets/sealing.hpp has it
};

/// Hosts that access rules name together. What it holds is looked up when a host asks, so that a
/// change counts from the next call on.
struct host_group {
  std::string name;
  std::string description;
  std::vector<std::string> hosts;         ///< ids, sorted
  std::vector<std::string> host_patterns; ///< as those of access_rule, sorted
  /// The hosts may get login tokens for these audiences. The list is sorted.
  std::vector<std::string> login_audiences = {};
  std::vector<std::string> joined = {}; ///< The hosts that a join token has added.
};

/// Who may use a provider: every part that is not empty must let the host pass.
struct access_rule {
  std::vector<std::string> images; ///< names of base images
  /// By id, by pattern or by group: a host passes if one of the three lists has it.
  std::vector<std::string> hosts;
  std::vector<std::string> host_patterns = {}; ///< '*' stands for any characters: "web-*"
  /// Values that are accepted, by name of a claim of the token: "image_version"; "secure_boot"
  /// and "ima" ("true", "false"); "status" ("affirming", "warning"); "phase" ("initramfs",
  /// "system"), which only `decrypt` asks for; "tpm" ("maker", "listed", "token"); "software"
  /// ("packaged"). A token without the claim does not pass.
  std::map<std::string, std::vector<std::string>> claims = {};
  /// Names of host groups; one that is not there has no hosts.
  std::vector<std::string> host_groups = {};
  /// Names of virtual machines, or patterns: only keys whose context is "machine:NAME" pass.
  std::vector<std::string> machines = {};
};

/// Where a provider's primary keys are.
enum class provider_type : std::uint8_t {
  kmip = 1, ///< on key servers
  native,   ///< sealed in the provider's own object
};

/// A primary key of a native provider: AES-256. It protects nothing before it is known to be in a
/// backup, for with the cluster's disks everything under it would be lost.
struct native_key {
  /// Says which key it is: the first 16 octets, in hex, of SHA-256 over a label and the key
  /// (keyprovider::native_key_id).
  std::string id;
  sealed_secret key;
  std::int64_t created = 0; ///< unix seconds
  bool backed_up = false;
};

inline constexpr std::uint32_t days_without_node_max = 365;

/// Calls of one host to one provider. What is not set is as the node has it.
struct call_limits {
  std::optional<std::uint32_t> calls_per_second; ///< sustained
  std::optional<std::uint32_t> burst;            ///< at once after a pause
  /// How long a host may keep keys sealed in its TPM, for when no node answers; 0: not at all.
  std::uint32_t days_without_node = 0;
};

/// How long primary keys fetched from key servers stay in memory; seconds. What is not set is as
/// the node has it.
struct cache_policy {
  std::optional<std::uint32_t> primary_key_age_s; ///< used so long before the server is asked again
  std::optional<std::uint32_t> grace_s; ///< and so long while no server gives it; 0: not at all
};

/// When the primary key is changed by itself.
struct rotation_schedule {
  std::uint32_t interval_days = 0; ///< 0: never
  /// The primary key that the interval is counted for, and from when (unix seconds). It counts for
  /// no other key: whoever names another one begins anew.
  std::string key;
  std::int64_t since = 0;
};

/// Decides who owns the keys of a provider (docs/start/concepts.md).
struct owner_rule {
  /// "host", "shared" or "group:NAME". If it is empty, new keys have no owner.
  std::string new_keys;
  /// If set, only hosts of this group create and open the keys of virtual machines.
  std::string machine_group;
  bool refuse_unowned = false; ///< Ciphertexts without an owner are neither opened nor rewrapped.
};

/// A trusted key provider: on external key servers, or native.
struct key_provider {
  std::string name;
  std::string primary_key_id;
  primary_key_mode mode = primary_key_mode::automatic;
  std::vector<key_server> servers;
  std::string client_certificate;                     ///< PEM chain, empty until set
  sealed_secret client_private_key;                   ///< sealed PKCS#8
  std::vector<std::string> trusted_peer_certificates; ///< PEM: CA, or the server's own certificate
  std::string username;
  sealed_secret password;
  std::uint32_t timeout_ms = 5000;
  bool legacy_ciphers = false; ///< TLS 1.2 without ECDHE/AEAD allowed; said loudly in the audit
  access_rule access;
  // Members from here on are written to documents only where they say something, so that documents
  // of older versions stay canonical.
  provider_type type = provider_type::kmip;
  /// Of a native provider, in the order they were made; primary_key_id names one of them.
  std::vector<native_key> primary_keys = {};
  /// What shall take the place of client_certificate: used as soon as the key servers accept it,
  /// beside the other one until it is promoted. A key without certificate: a request is on its way.
  std::string next_client_certificate = {};
  sealed_secret next_client_private_key = {}; ///< sealed as the other, for the same use
  call_limits limits = {};
  cache_policy cache = {};
  rotation_schedule rotation = {};
  std::string description = {}; ///< for people
  /// PEM, for the private key that was made last and waits for its certificate.
  std::string client_certificate_request = {};
  /// What the provider is known by at key servers that want a device, not a user: texts by the
  /// names of kmip::device_fields. Then `password` is the device's.
  std::map<std::string, std::string> device = {};
  owner_rule owners = {};
};

enum class role : std::uint8_t { administrator = 1, auditor };

/// Somebody who may call the configuration API: the CN of a client certificate of the cluster's CA.
struct principal {
  std::string name;
  role may = role::auditor;
};

/// The certificates of a principal's name that are refused. This outlives the principal.
struct withdrawal {
  std::string name;
  /// The generation of new certificates. Those of earlier generations are refused.
  std::int64_t generation = 0;
  std::vector<std::string> keys = {}; ///< The SHA-256 digests of refused public keys, in hex.
  /// Unless this is empty, certificates with an expiry date are accepted only for these keys.
  std::vector<std::string> dated_keys = {};
};
inline constexpr std::size_t withdrawn_keys_max = 1024;

/// A public key with which a person or a coordinator gets in (docs/decisions/0065).
struct accepted_key {
  std::string name; ///< As protocol::accepted_key_name() returns it.
  std::string owner = {};
  std::string key_id = {};         ///< The SHA-256 digest of the public key, in hex.
  std::int64_t generation = 0;     ///< That of its certificate.
  std::string by = {};             ///< Who asked for the certificate. Empty if it was found in use.
  std::int64_t since = 0;          ///< unix seconds
  std::int64_t used = 0;           ///< Its last use, up to an hour early, or 0.
  std::string server = {};         ///< The server that stores the private key, if that is known.
  std::int64_t unlocked_until = 0; ///< Until then it needs no code for guarded calls.
  friend bool operator==(const accepted_key&, const accepted_key&) = default;
};

/// The rules for accepted keys. A cluster without this object has an open list.
struct key_policy {
  std::string name = "policy";
  bool closed = false;         ///< Keys that are not on the list are refused.
  std::int64_t lapse_days = 0; ///< People's keys are refused after so many unused days, unless 0.
  bool requires_code = false;  ///< Backups and changes of access need a second factor.
  friend bool operator==(const key_policy&, const key_policy&) = default;
};
inline constexpr std::int64_t lapse_days_max = 3650;

/// The new credentials of a coordinator or an administrator, which only their new key can use.
struct rekey_grant {
  std::string key_id;   ///< The SHA-256 digest of that key, in hex.
  std::string document; ///< JSON, as in messages/protocol/rekey/rekey_wire.hpp.
};

/// The latest replacement of the cluster's own keys (docs/decisions/0053).
struct rekey_record {
  std::string name;
  std::int64_t number = 0; ///< It counts the rekeys, from 1.
  std::int64_t began = 0;  ///< unix seconds
  bool is_finished = false;
  sealed_secret keys;                        ///< The new cluster_keys.
  std::int64_t data_key_created = 0;         ///< Data keys from before this time count as stolen.
  std::vector<std::string> old_primary_keys; ///< The ids of the native keys that count as stolen.
  std::vector<bytes> former_signers;         ///< Certificates that verify older audit checkpoints.
  std::vector<rekey_grant> grants;
};
inline constexpr const char* rekey_record_name = "latest";

/// Somebody outside whose tokens open a few questions to read only: mostly the coordinator of
/// trusted clusters. There is one for an issuer.
struct consumer_principal {
  std::string name;   ///< id of the profile
  std::string issuer; ///< `iss` of its tokens
  std::string issuer_alias;
  std::string principal; ///< with the domain: "name@domain", `sub` of its tokens
  std::string domain;
  bool group = false;
  /// What the issuer signs with: chains in DER, the signing certificate first.
  std::vector<std::vector<bytes>> chains;
};

/// What every member of the cluster is able to read and to say; it never falls.
struct cluster_version {
  std::uint32_t number = 1;
};

/// A boot that one host may have beside those of the images (docs/hosts/boots.md): a person
/// approved it, or the host announced it and the update rule of its image let it. PCRs that are not
/// named here are judged by the image.
struct accepted_boot {
  std::string id;    ///< 16 hex digits (attestation::id_of); named in tokens
  std::string image; ///< object name of the base image
  std::vector<accepted_pcr> pcrs;
  std::string by;         ///< who approved it; empty: the update rule
  std::int64_t since = 0; ///< unix seconds
  std::string change;     ///< in words: "kernel 6.1.0-1 -> 6.1.0-2, its initrd"
  /// If set, this host may also boot what this rule adds to the rule of the image.
  std::shared_ptr<const boot_rule> rule = {};
  std::vector<bytes> unmarked_initrds = {}; ///< As in base_image.
  bool announced =
      false; ///< A person approved it before the reboot. A later announcement replaces it.
  bytes settings =
      {}; ///< The digest of PCR 1 without SMBIOS and boot options, if that PCR is approved.
};

/// An announced boot that no update rule covers. It grants nothing until a person approves it.
struct waiting_boot {
  accepted_boot boot;
  std::string change;            ///< As in host_verdict.
  std::string running;           ///< The approvals that the host ran with when it announced this.
  std::uint32_t reset_count = 0; ///< The TPM's count of reboots at that time.
  /// The boot_change of `change` as JSON, so that it can gain members without a new cluster
  /// version.
  std::string facts = {};
};

/// A boot that a person has refused. It no longer counts as waiting.
struct rejected_boot {
  std::string id; ///< The id of its facts, or of an announced boot.
  std::string by = {};
  std::int64_t since = 0; ///< unix seconds
  std::string reason = {};
  /// Digests of its menu entry and its PCRs, by which it is recognised both announced and running.
  std::vector<std::string> marks = {};
};
inline constexpr std::size_t rejection_marks_max = 32;
inline constexpr std::size_t rejected_boots_max = 16;

/// The state of a TPM that all later quotes must follow. A node stores the newest one that it has
/// seen when it refuses an older one, and the approval of a rollback replaces it with that older
/// one.
struct earliest_state {
  std::uint32_t rollbacks = 0; ///< The number of approvals, so that a node applies each only once.
  bytes ak_name = {};          ///< The key whose counts these are.
  std::uint32_t reset_count = 0, restart_count = 0;
  std::int64_t clock = 0;
};

/// Boots that are accepted of one host; of more, the oldest leave.
inline constexpr std::size_t accepted_boots_max = 4;

/// All of one host. They count only for the TPM that they were accepted of. Not a part of the
/// fingerprint, like bindings; an object of its own, so that no change of one loses the other's.
struct host_boots {
  std::string host;
  bytes ek_spki_sha256;
  std::vector<accepted_boot> boots; ///< oldest first
  /// Of this object, from 1. Who writes it names the next one, and is refused if somebody else was
  /// first: else what was withdrawn would come back with a change that began before.
  std::int64_t revision = 0;
  std::optional<waiting_boot> waiting = {};
  std::vector<rejected_boot> rejected = {}; ///< The oldest comes first.
  std::optional<earliest_state> earliest = {};
};

/// Who a host is: bound when it is attested first, never changed silently. Replicated like all
/// objects, but not part of the fingerprint: hosts come by themselves.
struct host_binding {
  std::string host;
  bytes ek_spki_sha256;
  bool quarantined = false;
  bytes ak_name = {};                 ///< empty in bindings made by hand: any AK of that EK
  std::vector<bytes> other_keys = {}; ///< The digests of further endorsement keys of the same TPM.
  std::vector<std::string> former_names = {}; ///< The TPM may still attest under these names.
  bool removed =
      false; ///< The host has left. If `quarantined` is set, that may be the only reason.
};

/// Shuts out a name and a TPM. It outlives the binding, whose flag `quarantined` mirrors it.
struct host_quarantine {
  std::string host;
  std::vector<bytes> keys = {}; ///< The digests of every endorsement key that the host has shown.
  bool removed = false;         ///< The host has left, so it is neither counted nor alerted.
  bool until_admission = false; ///< Only a removal caused it, and the next admission ends it.
  std::string reason = {};
  std::string by = {};
  std::int64_t since = 0; ///< unix seconds, or 0 in the objects of earlier releases
};

/// Records which keys a TPM has given away and received. A TPM without this object opens the keys
/// that it created and no others.
struct key_holder {
  std::string name; ///< The TPM's id (messages/key_owner.hpp) in hex.
  /// New keys get this generation. It rises with each hand-over, so later keys are not part of it.
  std::uint16_t generation = 0;
  std::uint16_t first_generation = 0; ///< Its own keys of earlier generations were moved away.
  std::vector<std::string> received;  ///< It also opens the keys of these owners.
};

/// Makes nodes refuse one key, in whichever ciphertext it comes.
struct key_revocation {
  std::string name; ///< The key's id (docs/reference/formats.md).
  std::string reason;
  std::string by;
  std::int64_t since = 0; ///< unix seconds
};

/// Host bindings and endorsement keys are many and change one by one: a change copies one shard
/// only.
inline constexpr std::size_t host_shards = 1024;

/// One revision of the configuration, complete and immutable. Cheap to copy: objects are shared.
struct config_snapshot {
  std::uint64_t revision = 0;
  /// SHA-256 over all objects but hosts (cluster/config/config_state.hpp), in hex: equal
  /// fingerprints, equal configuration.
  std::string fingerprint;
  attestation_settings settings;
  object_index<tpm_ca> tpm_cas;
  object_index<endorsement_key, host_shards> endorsement_keys;
  object_index<base_image> base_images;
  object_index<key_provider> key_providers;
  object_index<principal> principals;
  object_index<token_key> token_keys;
  object_index<denial> denials;
  object_index<data_key> data_keys;
  object_index<host_group> host_groups;
  object_index<consumer_principal> consumer_principals;
  object_index<host_binding, host_shards> hosts;
  object_index<host_boots, host_shards> boots;
  object_index<key_holder, host_shards> key_holders;
  object_index<key_revocation, host_shards> key_revocations;
  object_index<withdrawal> withdrawals;
  object_index<rekey_record> rekeys;
  object_index<host_quarantine> quarantines;
  object_index<accepted_key> accepted_keys;
  object_index<key_policy> key_policies;
  object_index<software_source> software_sources;
  object_index<software_ban> software_bans;
  object_index<software_allowance> software_allowances;
  object_index<software_package, host_shards> software_packages;
  software_index software; ///< It points into `software_packages`.
  cluster_version version;
  /// The same objects as above, by the bytes of each endorsement key's digest.
  object_index<host_binding, host_shards> hosts_by_key;
  object_index<host_quarantine> quarantines_by_key;

  /// Returns null if the cluster still has its first keys.
  [[nodiscard]] const rekey_record* latest_rekey() const {
    const auto found = rekeys.find(rekey_record_name);
    return found == rekeys.end() ? nullptr : &found->second;
  }
};

using config_ptr = std::shared_ptr<const config_snapshot>;

} // namespace custos
