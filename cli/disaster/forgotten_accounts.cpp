#include "cli/disaster/forgotten_accounts.hpp"

#include "actors/coordinator/people/openid.hpp"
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

/// Returns whether the record has set the provider as the backup has it. Earlier records have no
/// digest, so only their issuer can be compared.
bool has_set_sign_in(const backed_up_accounts& backup, const audit::logged_change& change) {
  if (change.action != "custos:SignIn.set")
    return false;
  const auto* const digest = change.member("digest").to.if_string();
  return digest != nullptr ? *digest == coordinator::digest_of_sign_in(backup.sign_in)
                           : change.object == backup.sign_in.issuer;
}

} // namespace

bool ends_account(const audit::logged_change& change) {
  return change.action == "user.remove" || change.action == "custos:Administrators.accept" ||
         change.action == "custos:SignIn.remove" || change.action == "custos:SignIn.set";
}

std::vector<bool> forgotten_account_ends(const std::vector<audit::logged_change>& changes,
                                         const backed_up_accounts& backup) {
  std::vector<bool> out(changes.size());
  std::optional<std::size_t> last_of_sign_in;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& change = changes[i];
    if (change.action == "user.remove")
      out[i] = is_older_account(backup, change, 0);
    else if (change.action == "custos:Administrators.accept")
      out[i] = is_older_account(backup, change, acceptance_seconds_max);
    else if (ends_account(change) && change.node.empty())
      last_of_sign_in = i;
  }
  if (last_of_sign_in && !backup.sign_in.issuer.empty())
    out[*last_of_sign_in] = !has_set_sign_in(backup, changes[*last_of_sign_in]);
  return out;
}

} // namespace custos::cli
