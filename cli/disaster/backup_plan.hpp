#pragma once
// What a server needs to back up the site by itself.

#include "cli/session.hpp"
#include "messages/protocol/backup_destination.hpp"
#include "runtime/program/demo_machine.hpp"

namespace custos::cli {

inline const std::string local_backups_path = "/api/custos/v1/local-backups";
inline const std::string server_backup_folder = runtime::machine_path("/var/backups/custos");
/// The recipient and the nodes of the last plan, for a backup while no coordinator answers.
inline const std::string stored_plan_file = runtime::machine_path("/etc/custos/backup-plan");

struct backup_plan {
  std::string recipient; ///< The recovery key in PEM. It is empty while daily backups are off.
  std::vector<std::string> nodes;
  bool is_active = false; ///< The caller's server has the active coordinator.
  std::string mark;       ///< It changes when the coordinator has something new to back up.
  std::optional<protocol::backup_destination> destination;
  std::string destination_problem;
  bool lacks_coordinator = false; ///< This is the stored plan.
};
BOOST_DESCRIBE_STRUCT(backup_plan, (),
                      (recipient, nodes, is_active, mark, destination, destination_problem))

/// Asks the coordinator for the plan, with this server's node first, and stores it.
result<backup_plan> ask_for_plan(session& local);
/// Returns the stored plan. Fails with `why`, the error of ask_for_plan(), if there is none or if a
/// coordinator has refused this server.
result<backup_plan> stored_plan(const error& why);

} // namespace custos::cli
