#pragma once
// The list of keys with which people and coordinators get in, and the one check against it
// (docs/decisions/0065).

#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/document.hpp"

namespace custos {

BOOST_DESCRIBE_STRUCT(accepted_key, (),
                      (name, owner, key_id, generation, by, since, used, server, unlocked_until))
BOOST_DESCRIBE_STRUCT(key_policy, (), (closed, lapse_days, requires_code))

} // namespace custos

namespace custos::protocol {

inline constexpr std::uint32_t cluster_version_key_lists = 15;
/// The maker of the keys with which a rekey replaces the whole list.
inline constexpr const char* rekey_key_maker = "cluster";
inline constexpr const char* key_list_path = "/cluster/v1/key-list";
inline constexpr const char* key_uses_path = "/cluster/v1/key-list/uses";
/// A backup has the list only with this parameter, because an earlier `custos` cannot read it.
inline constexpr const char* with_key_list_parameter = "with-key-list";

/// The name in the certificates of coordinators that `custos init` and `custos join` have set up.
inline constexpr std::string_view coordinator_owner = "coordinator";
/// The login of root on a server has this name, followed by the server's.
inline constexpr std::string_view root_login_prefix = "root-on-";
/// A key needs no code for so long after its certificate was issued, or a code was entered.
inline constexpr std::int64_t unlocked_s = 15 * 60;
inline constexpr std::size_t key_uses_max = 1024; ///< In one report.

/// The list as a node shows it.
struct key_list {
  bool is_kept = false; ///< This is false until all nodes are upgraded.
  key_policy policy = {};
  std::string ca = {}; ///< The list covers the certificates of this CA, which is in PEM.
  std::vector<accepted_key> keys = {};
};
BOOST_DESCRIBE_STRUCT(key_list, (), (is_kept, policy, ca, keys))

/// The keys that a coordinator has seen in use. A generation of -1 stands for the current one.
struct key_uses {
  std::vector<accepted_key> uses;
};
BOOST_DESCRIBE_STRUCT(key_uses, (), (uses))

/// A change of the policy. Members without a value stay as they are.
struct key_policy_change {
  std::optional<bool> closed = {};
  std::optional<std::int64_t> lapse_days = {};
  std::optional<bool> requires_code = {};

  [[nodiscard]] key_policy applied_to(key_policy before) const;
};
BOOST_DESCRIBE_STRUCT(key_policy_change, (), (closed, lapse_days, requires_code))

/// Reads such a change. Fails for unknown members and for values out of range.
result<key_policy_change> read_key_policy_change(std::string_view body);

/// Returns the name of an entry, which is "OWNER." and the first half of the key's id.
std::string accepted_key_name(std::string_view owner, std::string_view key_id);
/// Returns an entry that has only the facts in the certificate.
accepted_key entry_for(const crypto::certificate& one);
/// Returns the entry for a certificate that is issued now, at the request of `by`.
accepted_key entry_for_new(const crypto::certificate& one, std::string_view by, std::int64_t now);

key_policy key_policy_of(const config_snapshot& config);
/// Returns the entry for the certificate's name and key, or null if there is none.
const accepted_key* listed_key(const crypto::certificate& one, const config_snapshot& config);
/// Returns whether the withdrawal, which must be that of the key's owner, ends the key.
bool is_ended_by(const withdrawal& ended, const accepted_key& key);
/// Returns whether a withdrawal in the configuration ends the key.
bool is_withdrawn(const accepted_key& key, const config_snapshot& config);
/// Returns whether the key is a coordinator's. Such keys neither lapse nor need codes.
bool is_coordinator_key(const accepted_key& key);
bool has_lapsed(const accepted_key& key, const key_policy& policy, std::int64_t now);
/// Returns whether an unlocking that ends at this time is in force.
bool is_unlocked_until(std::int64_t until, std::int64_t now);
/// Returns whether a use at this time is worth storing, which is once an hour.
bool is_new_use(const accepted_key& key, std::int64_t now);

/// Returns the entry after a use, or nullopt if nothing changes. An open list collects a key that
/// it lacks, and a closed one does not.
std::optional<accepted_key> after_use(const accepted_key& use, const config_snapshot& config);

/// Fails with errc::forbidden if the certificate's key is withdrawn, has lapsed, or is missing from
/// a closed list. The last two have cause::key_not_listed.
result<void> check_accepted(const crypto::certificate& one, const config_snapshot& config,
                            std::int64_t now);

/// Returns the refusal of a guarded call from a key that is not unlocked.
error needs_code();

} // namespace custos::protocol
