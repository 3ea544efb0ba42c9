#pragma once
// Decides from a listing whether a dataset can be bound, and whether it may be used. A tree is a
// dataset followed by its descendants. Pure.

#include "actors/disks/datasets/dataset_list.hpp"
#include "adapters/zfs/listing.hpp"

namespace custos::datasets {

using dataset_tree = std::vector<zfs::dataset>;

/// Fails unless the dataset is encrypted with a key of its own.
result<void> check_encryption_root(const zfs::dataset& top);

/// Fails if a descendant is unencrypted, or could be opened by a key that no person has entered.
result<void> check_descendants(const dataset_tree& tree);

/// Fails if the dataset is not the one that was bound, or no longer has a key of its own.
result<void> check_identity(const zfs::dataset& top, const known_dataset& known);

/// Returns true if only Custos or a person can have loaded the key. ZFS may load a key from a file
/// or a URL by itself, and anyone who had the disks can name one.
inline bool is_unlocked(const zfs::dataset& top) {
  return top.is_key_loaded && top.asks_for_key;
}

/// Returns the file systems that have the top's key and still have to be mounted, in that order.
std::vector<std::string> still_to_mount(const dataset_tree& tree);

/// Fails if the agent needs a file system of this dataset. `mounts` is the text of /proc/mounts.
result<void> check_not_needed_by_agent(const std::string& name, const std::string& mounts);

} // namespace custos::datasets
