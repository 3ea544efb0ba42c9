#pragma once
// The changes that audit logs show after a backup. A restore repeats those that take access away.
// The records need no signature for that, because a forged one admits nobody.

#include "actors/audit/changes/logged_change.hpp"
#include "cluster/backup/content.hpp"

namespace custos::cli {

/// Returns the changes to the configuration that the backup lacks, oldest first. Each place is a
/// file of records, or a folder that is searched for them. Fails for a place without any record.
result<std::vector<audit::logged_change>> read_later_changes(const std::vector<std::string>& places,
                                                             const backup::description& after);

struct repeated_changes {
  std::vector<std::string> repeated; ///< Sentences for people, as are those in `lost`.
  std::vector<std::string> lost;
  std::vector<std::string> removed_principals;
};
/// Repeats the quarantines, revocations and removals of administrators that were not undone later.
result<repeated_changes> repeat_restrictions(cluster::config_state& state,
                                             const std::vector<audit::logged_change>& changes,
                                             std::int64_t now);

/// Applies a command to the state, which stays as it is after a failure.
result<void> apply_offline(cluster::config_state& state, const config_command& command);
/// Does the same with the command that stores an object.
result<void> put_offline(cluster::config_state& state, const std::string& name,
                         const cluster::config_object& object);

} // namespace custos::cli
