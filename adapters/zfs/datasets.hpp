#pragma once
// Runs the programs `zfs` and `zpool`. Each change is on the disks when its call returns. Keys go
// through a pipe. Errors quote what the program has printed. Thread rule: one thread, blocking.

#include "adapters/zfs/listing.hpp"
#include "messages/secrets/secret_bytes.hpp"

namespace custos::zfs {

/// Returns true if a command line's operand can only mean a dataset: it has the form of a dataset's
/// name, and no file other than a folder has that path.
bool may_name_dataset(const std::string& operand);

/// Returns the dataset, followed by its file systems and volumes. Fails with errc::not_found if ZFS
/// does not list it, as when its pool is not imported.
result<std::vector<dataset>> list_tree(const std::string& name);

/// Returns a user property that the dataset has itself. It is empty if there is none.
result<std::string> own_property(const std::string& name, const std::string& property);
/// Replaces a user property in one step. An empty value removes it.
result<void> set_property(const std::string& name, const std::string& property,
                          const std::string& value);

/// Succeeds if this is the wrapping key of the encryption root, whether it is loaded or not.
result<void> test_key(const std::string& name, const crypto::secret_bytes& key);
/// Loads the wrapping key. Fails if it is wrong or loaded already.
result<void> load_key(const std::string& name, const crypto::secret_bytes& key);
/// Makes a passphrase the only wrapping key, in one step. The current key must be loaded.
result<void> change_key(const std::string& name, const crypto::secret_bytes& passphrase);

/// Mounts one file system at its mountpoint.
result<void> mount(const std::string& name);

/// Returns true if the pool is in the cache file from which ZFS imports pools at boot.
result<bool> is_in_default_cache(const std::string& pool);

} // namespace custos::zfs
