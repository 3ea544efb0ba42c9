#pragma once
// A site that was restored without its audit logs has got back accounts that had ended, and its
// backups have them too. The records from before that restore still show their end.

#include "actors/audit/changes/logged_change.hpp"
#include "messages/protocol/sign_in.hpp"

#include <map>

namespace custos::cli {

/// The ways to log in without a certificate that a coordinator's backup has.
struct backed_up_accounts {
  std::string created;                               ///< The time of the coordinator's file.
  std::map<std::string, std::int64_t> users_created; ///< Unix seconds, by the user's name.
  protocol::sign_in_setting sign_in = {};
};

/// Returns whether the record removes or replaces an account or the sign-in provider.
bool ends_account(const audit::logged_change& change);

/// Returns, for each record, whether it has ended a user, a password or the sign-in provider that
/// the backup still has. The records are oldest first.
std::vector<bool> forgotten_account_ends(const std::vector<audit::logged_change>& changes,
                                         const backed_up_accounts& backup);

} // namespace custos::cli
