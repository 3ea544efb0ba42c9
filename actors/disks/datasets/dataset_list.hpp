#pragma once
// datasets.json, the host's own record of its bound datasets. Unlike a pool's properties, it is
// trusted.

#include "actors/disks/root/bound_volume.hpp"

namespace custos::datasets {

struct known_dataset {
  std::string name;
  std::string guid;
  std::string provider = {};
  std::string recipient = {}; ///< The PEM key that recovery keys are sealed to; empty: none.
  /// The fingerprints of the keys that may open it. There are several only during a change.
  std::vector<std::string> fingerprints = {};

  friend bool operator==(const known_dataset&, const known_dataset&) = default;
};

struct dataset_list {
  std::string host;
  std::vector<known_dataset> datasets; ///< Sorted by name, so that parents come first.

  /// Returns the dataset with this name, or null.
  [[nodiscard]] const known_dataset* find(const std::string& name) const;
};

/// Returns an empty list if there is no file. Fails if it is unreadable or damaged.
result<dataset_list> load_datasets(const root::folders& in);

/// Adds a dataset to the file, in place of one with its name or its GUID. The caller holds the
/// lock. An empty `host` leaves the host's name as it is.
result<void> remember(const root::folders& in, const known_dataset& known,
                      const std::string& host = "");
/// Removes a dataset from the file, and the file if that was the last. The caller holds the lock.
result<void> forget(const root::folders& in, const std::string& name);

/// Takes the lock of the settings. Child processes inherit it, because a `zfs change-key` can
/// outlive a command that was killed, and the next command must not judge the keys before it ends.
result<root::settings_lock> lock_datasets(const root::folders& in);

/// Returns the word that stands for a dataset where a volume has its UUID.
std::string volume_id_of(const std::string& guid);

} // namespace custos::datasets
