#pragma once
// Commands of the ConfigStore's state machine and what it answers. Objects travel as JSON
// documents; the state machine validates them (messages/configuration/config_codec).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos {

/// Kinds of configuration objects; the numbers are stored, append only.
enum class object_kind : std::uint8_t {
  tpm_ca = 1,
  endorsement_key,
  base_image,
  settings, ///< one object, named "settings"
  key_provider,
  principal,
  host, ///< host bindings: not in the fingerprint
  token_key,
  denial,
  data_key,
  host_group,
  consumer_principal,
  cluster_version, ///< one object, made by the cluster itself: not in the fingerprint
  host_boots,      ///< by host: not in the fingerprint
  key_holder,
  key_revocation,
  withdrawal,
  rekey,        ///< one object, made by the cluster itself
  quarantine,   ///< by host: not in the fingerprint
  accepted_key, ///< not in the fingerprint
  key_policy,   ///< one object, named "policy": not in the fingerprint
  software_source,
  software_ban,
  software_allowance,
  software_package, ///< not in the fingerprint
};
inline constexpr object_kind last_object_kind = object_kind::software_package;

/// As in API paths: "tpm-cas", "endorsement-keys", "base-images", "settings", "key-providers",
/// "principals", "hosts", "token-keys", "denials", "data-keys", "host-groups",
/// "consumer-principals", "cluster-version", "host-boots", "key-holders", "key-revocations",
/// "withdrawals", "rekeys", "quarantines", "accepted-keys", "key-policy", "software-sources",
/// "software-bans", "software-allowances", "software-packages".
std::string_view to_string(object_kind kind);
/// Whether the cluster itself writes these objects, and nobody else may.
constexpr bool is_made_by_cluster(object_kind kind) {
  return kind == object_kind::data_key || kind == object_kind::cluster_version ||
         kind == object_kind::rekey;
}
/// Returns whether these objects belong to the list of accepted keys, which has routes of its own.
constexpr bool is_of_key_list(object_kind kind) {
  return kind == object_kind::accepted_key || kind == object_kind::key_policy;
}
/// Returns whether these objects decide which software is trusted.
constexpr bool is_of_software(object_kind kind) {
  return kind >= object_kind::software_source && kind <= object_kind::software_package;
}
std::optional<object_kind> object_kind_of(std::string_view text);

/// Names of objects other than hosts: 1-128 characters of A-Z a-z 0-9 . _ -, the first a letter or
/// digit. Safe in a path of a URL.
bool is_object_name(std::string_view text);
/// Of TPM CAs and endorsement keys, which people call as their makers do ("Infineon OPTIGA RSA"):
/// an object's name that may have single spaces between its words.
bool is_endorsement_name(std::string_view text);
/// Host ids: the same characters, and the first may be any of them but a dot.
bool is_host_name(std::string_view text);

/// The document of a batch lists several writes (messages/protocol/config_batch.hpp).
enum class config_action : std::uint8_t { put = 1, create, erase, batch };

struct config_command {
  std::string operation_id = {}; ///< a repeated id is answered with the first outcome; may be empty
  config_action action = config_action::put;
  object_kind kind = object_kind::tpm_ca;
  std::string name;
  std::string document;                          ///< JSON object; empty for erase
  std::optional<std::uint64_t> if_revision = {}; ///< the store's revision must be this one
  std::string actor;                             ///< who asked, for the audit log
};

struct config_applied {
  std::uint64_t revision = 0;
  std::string fingerprint;
  bool changed = false;
};

struct get_config_status {};
struct config_status {
  std::uint64_t revision = 0;
  std::string fingerprint;
  std::string cluster_id;
  std::string node;
};

/// Reads one object, or objects of a kind, as documents (canonical JSON; sealed fields stay
/// sealed).
struct get_config_object {
  object_kind kind = object_kind::tpm_ca;
  std::string name;
};
/// All of a kind, or a page of them.
struct list_config_objects {
  object_kind kind = object_kind::tpm_ca;
  std::string after = {};        ///< only those behind this name
  std::uint32_t objects_max = 0; ///< 0: all there are, however large that is
};
struct config_document {
  std::string name;
  std::string document;
  std::uint64_t revision = 0; ///< of the store when it was read
};
struct config_documents {
  std::vector<config_document> objects; ///< by name
  std::uint64_t revision = 0;           ///< of the store when they were read
  std::string next = {};                ///< `after` of the next page; empty: nothing follows
};

/// What a new token signing key (token-keys/{kid}) shall be. Times in unix seconds and seconds;
/// what is left out has a default (actors/attestation/token/token_keyring.hpp).
struct token_key_request {
  std::string algorithm = "ES256";            ///< or "ES384", "PS256", "RS256"
  std::optional<std::int64_t> signs_from;     ///< from now on
  std::optional<std::int64_t> signs_for_s;    ///< from then on
  std::optional<std::int64_t> verifies_for_s; ///< after that; at least the life of a token
};

} // namespace custos
