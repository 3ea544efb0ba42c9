#pragma once
// Makes the key that a provider keeps for a volume, and replaces it after a rekey. A thief of a
// server knows the old key, because the register has its ciphertext.

#include "actors/disks/root/bound_volume.hpp"

namespace custos::root {

inline constexpr unsigned root_key_bytes = 64;

struct new_key {
  host::root_token token;
  crypto::secret_bytes key;
};

/// Returns a new key whose ciphertext a node has opened.
result<new_key> make_key(const host::agent_address& agent, const std::string& provider,
                         const std::string& uuid, host::volume_kind kind);

/// Adds a slot for `next`, switches the token to it, and removes the slot of `old_key`. It records
/// the rekey last, so an interrupted call is repeated. After a failure, open the volume again.
result<void> replace_slot_key(bound_volume& v, const crypto::secret_bytes& old_key,
                              const new_key& next, std::int64_t rekey);

/// Lets the agent know whether all volumes of this kind have keys from after the latest rekey.
/// Warns if that fails.
void report_volume_keys(const host::agent_address& agent, const folders& in);

} // namespace custos::root
