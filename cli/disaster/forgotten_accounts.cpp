#include "cli/disaster/forgotten_accounts.hpp"

#include "cli/since.hpp"

namespace custos::cli {

namespace {

/// An accepted invitation dates its account before it calls the nodes, and is recorded afterwards.
constexpr std::int64_t acceptance_seconds_max = 120;

bool is_older_account(const backed_up_accounts& backup, const audit::logged_change& change,
                      std::int64_t by_seconds) {
  const auto user = backup.users_created.find(change.name());
  return user != backup.users_created.end() &&
         user->second < unix_time_of(change.time).value_or(0) - by_seconds;
}

} // namespace

bool ends_account(const audit::logged_change& change) {
  return change.action == "user.remove" || change.action == "custos:Administrators.accept" ||
         change.action == "custos:SignIn.remove";
}

bool bears_on_accounts(const audit::logged_change& change) {
  return ends_account(change) || change.action == "custos:SignIn.set";
}

std::vector<bool> forgotten_account_ends(const std::vector<audit::logged_change>& changes,
                                         const backed_up_accounts& backup) {
  std::vector<bool> out(changes.size());
  std::optional<std::size_t> last_removal_of_sign_in;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& change = changes[i];
    if (change.action == "user.remove")
      out[i] = is_older_account(backup, change, 0);
    else if (change.action == "custos:Administrators.accept")
      out[i] = is_older_account(backup, change, acceptance_seconds_max);
    else if (change.action == "custos:SignIn.remove" && change.node.empty())
      last_removal_of_sign_in = i;
    else if (change.action == "custos:SignIn.set")
      last_removal_of_sign_in.reset();
  }
  if (last_removal_of_sign_in && backup.has_sign_in)
    out[*last_removal_of_sign_in] = true;
  return out;
}

} // namespace custos::cli
