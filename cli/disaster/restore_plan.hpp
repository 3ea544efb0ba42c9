#pragma once
// Reads and checks everything that `custos restore` is going to write.

#include "cli/disaster/chosen_backup.hpp"
#include "cli/disaster/earlier_eras.hpp"
#include "cli/disaster/restore_purpose.hpp"
#include "cli/disaster/restored_inventory.hpp"
#include "cli/disaster/restored_keys.hpp"
#include "cli/setup/local_server.hpp"

namespace custos::cli {

/// This names the backup that the machine's data came from, so that a restore can be repeated.
inline const std::string restored_from_file = runtime::machine_path("/etc/custos/restored-from");

struct site_restore_arguments {
  backup_place backup;
  std::string coordinator_backup;
  opener_arguments with;
  std::vector<std::string> audit;
  std::vector<std::string> old_names;
  server_arguments server;
  restore_purpose purpose;
};

struct restore_plan {
  std::string backup_name;
  std::size_t backups_found = 0;
  backup::description about;
  backup::cluster_content cluster;
  backup::coordinator_content coordinator;
  std::string accounts_created; ///< The time of the older of the two files.
  eras_by_id earlier_eras;
  std::vector<std::string> earlier_urls; ///< The servers of those eras may answer there.
  repeated_changes later;
  restored_inventory inventory;
  cluster::node_request node;
  ended_keys ended;
};

/// Opens the backup and adapts it to this machine. It changes nothing.
result<restore_plan> plan_restore(const site_restore_arguments& a);

} // namespace custos::cli
