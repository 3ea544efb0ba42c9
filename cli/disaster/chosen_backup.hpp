#pragma once
// Finds and opens the backup that a command was given.

#include "cli/cluster/backup_files.hpp"
#include "cli/offsite/store_arguments.hpp"

namespace custos::cli {

/// Either file of a backup, a folder, or the URL of a store.
struct backup_place {
  std::string given;
  store_arguments store = {};
  /// If this is set, it takes the place of `store`.
  std::optional<protocol::backup_destination> destination = {};

  /// Adds the argument and the options of a store, and returns the argument.
  CLI::Option* add_to(CLI::App* command);
};

struct chosen_backup {
  std::string name; ///< The file or the URL of the cluster's backup.
  backup::description about;
  backup::cluster_content cluster;
  std::optional<backup::coordinator_content> coordinator = {};
  std::string coordinator_created = {}; ///< It is older than `about` if no coordinator answered.
  std::size_t found = 1;                ///< So many backups of the site were there.
  bool has_newer = false;               ///< One that may be newer had to be passed over.
  bool has_rivals = false;              ///< Its cluster is not known to have replaced all others.
  /// The eras of the site's backups in the same place, by the ids of their clusters.
  std::map<std::string, protocol::era_facts> eras = {};
  /// The coordinator's entries in the newest backup of each of them that may still run.
  std::vector<std::vector<rocksdb::kv_entry>> other_inventories = {};
};

/// Opens the backup. In a folder or a store, that is the newest that opens. With
/// `wants_coordinator`, it is the newest that has the coordinator's file too, if any has. It warns
/// of each newer one. Fails if there is none, or if there are backups of several sites.
result<chosen_backup> choose_backup(const backup_place& place, const opener_arguments& with,
                                    bool wants_coordinator);

struct opened_coordinator_backup {
  backup::coordinator_content content;
  std::string created;
};
/// Opens a coordinator's backup. Fails if the file is a cluster's.
result<opened_coordinator_backup> open_coordinator_backup(const std::string& file,
                                                          const opener_arguments& with);

/// Warns if a backup's coordinator's file is clearly older than its cluster's file.
void warn_of_older_half(const std::string& cluster_created, const std::string& coordinator_created);

} // namespace custos::cli
