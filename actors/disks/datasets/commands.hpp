#pragma once
// The commands of custos-host for encrypted ZFS datasets (docs/hosts/zfs.md). They share the folder
// and the lock of the data volumes, which is `in`. Thread rule: one thread, blocking.

#include "actors/disks/root/bind/refresh_root.hpp"
#include "actors/disks/root/check/boot_checks.hpp"

namespace custos::datasets {

/// Returns true if the operand names a dataset that is bound or that ZFS lists.
bool is_dataset(const root::folders& in, const std::string& operand);

/// Replaces the dataset's wrapping key with one from a provider, and prints or seals it as the
/// recovery key. If it fails or is interrupted, the former key or the new one opens the dataset.
/// A key that may be a recovery key is replaced only with `o.replaces`.
result<int> bind(const host::agent_address& agent, const root::folders& in,
                 const root::bind_options& o);

/// Replaces the wrapping key with the user's new passphrase. If the dataset is gone, it only
/// removes it from the host's list.
result<int> unbind(const host::agent_address& agent, const root::folders& in,
                   const root::unbind_options& o);

/// Writes a lost property again. Fails unless the ciphertext has the key of a bound dataset.
result<int> restore(const host::agent_address& agent, const root::folders& in,
                    const root::restore_options& o);

/// Prints a sealed recovery key that opens the dataset, and notes that it has to be replaced.
result<int> show_recovery_key(const root::folders& in, const std::string& name,
                              const std::string& key_file);

/// Finishes interrupted changes, re-encrypts each key under the current primary key, and replaces
/// sealed keys that were shown or are from before a rekey. Returns the code of the last failure.
result<int> refresh(const host::agent_address& agent, const root::folders& in,
                    const root::error_printer& complain);

/// Loads the keys of all bound datasets and mounts them. Returns the code of the last failure, or,
/// with `waits`, tries again until all are open.
int open_all(const host::agent_address& agent, const root::folders& in, bool waits,
             const root::error_printer& complain);

/// Fails unless each bound dataset is the one that was bound, is unlocked, and is mounted.
result<void> require_all_open(const root::folders& in);

/// Adds a finding for each bound dataset, on whether it will open at the next boot.
void check_all(const host::agent_address& agent, const root::folders& in, root::boot_findings& out);

} // namespace custos::datasets
