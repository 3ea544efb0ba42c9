#pragma once
// Backs up everything that a site needs after a disaster.

#include "cli/cluster/backup_creation.hpp"

namespace custos::cli {

/// The names of a site's two files differ only in these endings.
inline constexpr const char* cluster_backup_ending = "-cluster.custos-backup";
inline constexpr const char* coordinator_backup_ending = "-coordinator.custos-backup";

/// Returns the current time as it appears in the name of a backup.
std::string backup_time_stamp();

/// Backs up the cluster and the coordinator into the folder `wanted.out`, and returns the names of
/// the files. With a passphrase, it then opens the cluster's backup and confirms the native keys in
/// it. Missing arguments get the defaults that `custos backup create --help` lists.
result<boost::json::object> back_up_site(session& s, const backup_request& wanted);
/// Does the same without the advice to copy the files.
result<boost::json::object> write_site_backup(session& s, const backup_request& wanted);

} // namespace custos::cli
