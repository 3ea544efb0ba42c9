#pragma once
// Backs up everything that a site needs after a disaster.

#include "runtime/cli/cluster/backup_creation.hpp"

namespace custos::cli {

/// The name of the file in the settings folder that holds the default passphrase.
inline constexpr const char* backup_passphrase_name = "backup-passphrase";

/// Backs up the cluster and the coordinator into the folder `wanted.out`, and returns the names of
/// the files. With a passphrase, it then opens the cluster's backup and confirms the native keys in
/// it. Missing arguments get the defaults that `custos backup create --help` lists.
result<boost::json::object> back_up_site(session& s, const backup_request& wanted);

} // namespace custos::cli
