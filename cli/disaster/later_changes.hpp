#pragma once
// The changes that audit logs show after a backup. A restore repeats those that take access away.
// The records need no signature for that, because a forged one admits nobody.

#include "actors/audit/changes/logged_change.hpp"
#include "cluster/backup/content.hpp"

namespace custos::cli {

struct repeated_changes {
  std::vector<std::string> repeated; ///< Sentences for people, as are those in `lost`.
  std::vector<std::string> lost;
  std::vector<audit::logged_change> originals; ///< The changes that were repeated.
  std::vector<std::string> removed_principals;
  std::vector<std::string> removed_users;
  std::vector<std::string> replaced_passwords; ///< The people who have accepted a later invitation.
  std::vector<std::pair<std::string, std::string>> removed_hosts; ///< Each has its cluster first.
  std::vector<withdrawal> withdrawals;
  std::vector<std::string> without_tpm; ///< The hosts whose repeated quarantine may miss their TPM.
  bool undoes_rekey = false;
  bool ends_sign_in = false; ///< The sign-in provider was changed or removed after the backup.
};
/// Repeats the quarantines, revocations and removals of people that were not undone later.
/// The result depends only on the arguments, so an interrupted restore can be repeated.
/// `accounts_created` is the time of the coordinator's file, if that is older.
result<repeated_changes> repeat_restrictions(cluster::config_state& state,
                                             const std::vector<audit::logged_change>& changes,
                                             const std::string& backup_created,
                                             const std::string& accounts_created = {});
/// Adds the removals that the cluster's file has, but a coordinator's file of that time lacks.
void repeat_removals_for_coordinator(const config_snapshot& cluster,
                                     const std::string& accounts_created, repeated_changes& out);

/// Applies a command to the state, which stays as it is after a failure.
result<void> apply_offline(cluster::config_state& state, const config_command& command);
/// Does the same with the command that stores an object.
result<void> put_offline(cluster::config_state& state, const std::string& name,
                         const cluster::config_object& object);

} // namespace custos::cli
