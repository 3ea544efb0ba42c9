#pragma once
// Finds the files of the backup that a command was given.

#include "messages/error.hpp"

namespace custos::cli {

inline constexpr const char* chosen_backup_help =
    "A backup file, or a folder whose newest backup is used";

struct chosen_backup {
  std::string cluster;
  std::string coordinator; ///< This is empty if there is no such file beside the cluster's.
};

/// `given` is either file of a backup, or a folder. Fails if a folder has no backup of a cluster,
/// or has those of several sites.
result<chosen_backup> choose_backup(const std::string& given);

} // namespace custos::cli
