#pragma once
// A backup of a restored site lacks the changes that the restore lost, although they are older than
// the backup. This finds those that took access away, by comparing records with the backup.

#include "actors/audit/changes/logged_change.hpp"
#include "messages/config.hpp"

namespace custos::cli {

/// Returns whether forgotten_restrictions() has to see this record.
bool bears_on_access(const audit::logged_change& change);

/// Returns, for each record, whether it is needed to repeat a restriction that the backup lacks and
/// that no record has ended. Only restrictions from before the backup's `era` count.
std::vector<bool> forgotten_restrictions(const std::vector<audit::logged_change>& changes,
                                         const config_snapshot& backup, std::int64_t era);

} // namespace custos::cli
