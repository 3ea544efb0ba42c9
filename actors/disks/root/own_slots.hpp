#pragma once
// Adds and removes the key slots of Custos. A slot's number proves nothing, because cryptsetup
// gives a free number to the next passphrase, and keeps the number when a passphrase is changed. A
// slot is Custos's own only if the header's slot record has its salt, or if it is being added.
//
// A slot can also lose its key material and keep its salt, through a bad sector or an interrupted
// removal. It therefore counts as tested only while that material has the digest in the record.
//
// Every change has the same steps: add and test the new slots, switch the token to them in one
// write, and remove the own slots that the token does not name. The last step also cleans up after
// an interruption at any point.

#include "actors/disks/root/bound_volume.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::root {

/// Returns the key slot with this number if it is proven to be Custos's own.
std::optional<luks::key_slot> own_slot(const luks::volume& volume, int number);

/// A slot whose key has opened it, with the digest that its key material had then.
struct tested_slot {
  luks::key_slot slot;
  std::string digest;
};
/// Call it right after a key has opened the slot. Fails if the slot is gone or cannot be read.
result<tested_slot> as_tested(const luks::volume& volume, int number);
/// Returns the slot if the record has its test, and it is unchanged since then.
std::optional<tested_slot> still_tested(const luks::volume& volume, int number);

enum class recovery_state {
  tested,     ///< The slot is unchanged since its key was tested.
  unverified, ///< An earlier release made the slot. It looks right, but only its key can prove
              ///< that.
  missing,    ///< The slot was removed or damaged, or holds another key.
};
recovery_state recovery_state_of(const luks::volume& volume, const host::root_token& token);
inline recovery_state recovery_state_of(const bound_volume& v) {
  return recovery_state_of(v.volume, v.token);
}

/// Returns false if the slot for the provider's key was removed or damaged, or holds another key.
bool has_key_slot(const luks::volume& volume, const host::root_token& token);
inline bool has_key_slot(const bound_volume& v) {
  return has_key_slot(v.volume, v.token);
}

/// Returns the recovery slot that the record names, for a header that has no binding.
std::optional<int> recorded_recovery_slot(const luks::volume& volume);

/// Returns the slot whose passphrase `bind-root` was given, if it is unchanged and not Custos's
/// own.
std::optional<tested_slot> tested_passphrase_slot(const luks::volume& volume);

/// Records that slot. `token` must be a binding whose slots add_own_slots() has made.
result<void> record_passphrase_slot(luks::volume& volume, const host::root_token& token,
                                    const tested_slot& slot);

/// Records a slot that an earlier release has made as Custos's own. `key` is a key that Custos made
/// for it. Fails if that key does not open the slot.
result<void> claim_slot(luks::volume& volume, const host::root_token& token, int number,
                        const crypto::secret_bytes& key);

/// Adds, tests and records a slot for each key, and returns the slots in the same order. The last
/// key is a recovery key. `passphrase`, if given, is recorded as the tested passphrase slot. After
/// a failure, remove_unused_slots() on a newly opened volume removes what was added.
result<std::vector<tested_slot>> add_own_slots(luks::volume& volume,
                                               const std::optional<host::root_token>& current,
                                               const crypto::secret_bytes& volume_key,
                                               const std::vector<const crypto::secret_bytes*>& keys,
                                               const std::optional<tested_slot>& passphrase);

/// Removes the own slots other than `way_in` and those in `keep`. `way_in` is a slot whose key was
/// tested, and is not about to be lost. Nothing is removed if that slot has changed.
result<void> remove_own_slots(luks::volume& volume, const std::vector<int>& keep,
                              const tested_slot& way_in);

/// Calls remove_own_slots() to keep the slots that `current` names, and then updates the record.
/// `current` must be the token in the header.
result<void> remove_unused_slots(luks::volume& volume,
                                 const std::optional<host::root_token>& current,
                                 const tested_slot& way_in);

/// Warns that a slot was left in place, if it exists. `key` describes what it once held.
void warn_of_unproven_slot(const luks::volume& volume, int number, const std::string& key);

/// Writes a token in canonical JSON, unless the header has the same one already.
result<void> write_token(luks::volume& volume, const char* type, const std::string& document);

} // namespace custos::root
