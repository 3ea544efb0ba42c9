#pragma once
// Backs up everything that a site needs after a disaster.

#include "cli/cluster/backup_creation.hpp"

namespace custos::cli {

/// The names of a site's two files differ only in these endings.
inline constexpr const char* cluster_backup_ending = "-cluster.custos-backup";
inline constexpr const char* coordinator_backup_ending = "-coordinator.custos-backup";

/// Returns the current time as it appears in the name of a backup.
std::string backup_time_stamp();

/// Returns the request with its passphrase read. Fails for options that no backup could follow.
/// Changes nothing.
result<backup_request> checked_site_backup(backup_request wanted);

/// Backs up the cluster and the coordinator into the folder `wanted.out`, or ~/custos-backups, and
/// returns the names of the files. Unless there is a recipient, it confirms the native keys in the
/// cluster's backup. Fails if there is neither a recovery secret, a passphrase nor a recipient.
result<boost::json::object> back_up_site(session& s, const backup_request& wanted);
/// Does the same without the advice to copy the files.
result<boost::json::object> write_site_backup(session& s, const backup_request& given);

} // namespace custos::cli
