#pragma once
// Lists the backups in a folder, and orders them by their place in the site's history.

#include "cluster/backup/header.hpp"

#include <filesystem>

namespace custos::cli {

struct found_backup {
  std::string cluster;
  std::string coordinator; ///< This is empty if there is no such file beside the cluster's.
  backup::header head;
  std::string coordinator_created = {};
  bool is_in_subfolder = false;
};

struct found_backups {
  std::vector<found_backup> clusters;
  std::vector<error> unreadable;                  ///< Each has the file as its field.
  std::multimap<std::string, std::string> halves; ///< Coordinators' files alone, by their dates.
};

/// The clusters that the first backup's cluster is not known to have replaced.
struct backup_rivals {
  std::vector<std::string> ids;
  bool has_older_ca = false;   ///< The first one has rekeyed the CA of one of them.
  bool has_foreign_ca = false; ///< The first one's CA does not follow that of one of them.
};

/// Returns the coordinator's file that belongs to this one, or an empty text if there is none.
std::string coordinator_file_beside(const std::string& cluster);

/// Reads the headers of the backups in a folder, and verifies their signatures. Fails if the folder
/// itself cannot be read, or has more than a million entries.
result<found_backups> find_backups(const std::filesystem::path& folder, bool with_subfolders);

/// Puts the newest first: by proved rekeys, by which era has ended which, and by revision and
/// position in the log. Dates order only backups that these do not.
backup_rivals sort_newest_first(std::vector<found_backup>& all);

} // namespace custos::cli
