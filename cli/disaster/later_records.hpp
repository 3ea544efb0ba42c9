#pragma once
// Finds the changes that audit logs show after a backup.

#include "actors/audit/changes/logged_change.hpp"
#include "cli/disaster/forgotten_accounts.hpp"
#include "cluster/backup/file.hpp"
#include "cluster/store/start_note.hpp"
#include "messages/config.hpp"

namespace custos::cli {

/// Returns the changes that the backup may lack, oldest first. Each place is a file of records, or
/// a folder of such files. Warns of each file without a record, and fails for a place without any.
result<std::vector<audit::logged_change>> read_later_changes(const std::vector<std::string>& places,
                                                             const backup::description& after,
                                                             const config_snapshot& backed_up,
                                                             const backed_up_accounts& accounts);

/// Returns the records that a restore into this era writes for the changes that it has repeated.
/// From them, read_later_changes() finds these changes for another restore.
std::vector<cluster::start_record>
records_of_repetitions(const std::vector<audit::logged_change>& changes, std::int64_t era);

} // namespace custos::cli
