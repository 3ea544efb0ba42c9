#include "cli/disaster/later_records.hpp"

#include "actors/audit/open_changes.hpp"
#include "cli/disaster/forgotten_restrictions.hpp"
#include "cli/disaster/record_order.hpp"
#include "cli/disaster/repeated_quarantines.hpp"
#include "cli/warn.hpp"

#include <filesystem>
#include <fstream>
#include <sstream>

namespace custos::cli {

namespace {

/// This merges the copies of a record. If nothing else orders the changes of one second, a
/// quarantine comes last.
using change_position = std::tuple<std::int64_t, std::uint64_t, std::string, bool, std::string>;
using ordered_changes = std::map<change_position, found_change>;

struct collected_records {
  ordered_changes changes;
  log_numbers logs;
  bool has_nodes = false; ///< One of the records is of a kind that only nodes write.
};

/// Returns whether this is a coordinator's change of users, passwords, second factors, roles or the
/// sign-in provider.
bool is_about_accounts(std::string_view action) {
  return action.starts_with("user.") || action.starts_with("role.") ||
         action == "custos:Administrators.accept" || action == "custos:SignIn.set" ||
         action == "custos:SignIn.remove";
}

constexpr const char* repeat_action = "cluster.repeat";
constexpr const char* repeated_member = "repeats";

/// Returns the change that a restore has repeated, with the era of that restore.
audit::logged_change original_of(audit::logged_change change) {
  const auto* const text = change.member(repeated_member).to.if_string();
  std::istringstream about(text == nullptr ? std::string() : std::string(*text));
  about >> change.action >> change.time >> std::ws;
  std::getline(about, change.who);
  std::erase_if(change.details.members,
                [](const auto& one) { return one.member == repeated_member; });
  return change;
}

/// Returns whether this call of a coordinator takes access away. Only the nodes' records have all
/// that is needed to repeat a quarantine or a revocation.
bool is_restricting_call(const audit::logged_change& change) {
  return change.action == "custos:Administrators.delete" ||
         change.action == "custos:Administrators.removeKey" ||
         change.action == "custos:Hosts.quarantine" || change.action == "custos:Keys.revoke";
}

/// Returns whether this call changes what only the coordinator stores.
bool is_inventory_call(std::string_view action) {
  constexpr std::array calls{"custos:Backups.",       "custos:Clusters.create",
                             "custos:Members.create", "custos:Members.update",
                             "custos:Members.delete", "custos:JoinTokens.delete"};
  return std::ranges::any_of(calls, [action](const char* one) { return action.starts_with(one); });
}

bool may_be_missing(const audit::logged_change& change, const backup::description& from,
                    const std::string& accounts_created) {
  if (is_about_accounts(change.action) || is_inventory_call(change.action))
    return change.time >= accounts_created;
  const bool is_later = change.time > from.created;
  if (is_restricting_call(change))
    return change.time >= from.created;
  if (change.action == repeat_action)
    return is_later || !from.history || change.details.era > from.history->era.number;
  if (!change.is_configuration())
    return change.time >= from.created &&
           (change.action == "cluster.rekey" || change.action == "cluster.remove" ||
            change.action == "cluster.revoke_token" || change.action == "cluster.forget_key" ||
            change.action.starts_with("host."));
  // Revisions count within an era.
  if (from.history && change.details.era != from.history->era.number)
    return is_later || change.details.era > from.history->era.number;
  return is_later || change.details.revision > from.revision ||
         (change.details.revision == from.revision &&
          (change.object.starts_with("hosts/") || change.object.starts_with("quarantines/")));
}

/// Returns the number of records in the file. A collector may have put text before each.
std::size_t collect_later_changes(const std::filesystem::path& file,
                                  const backup::description& after,
                                  const std::string& accounts_created, collected_records& out) {
  std::ifstream in(file, std::ios::binary);
  std::size_t records = 0;
  for (std::string line; std::getline(in, line);) {
    line.erase(line.rfind('}') + 1);
    line.erase(0, line.find('{'));
    const auto logged = audit::record_of(line);
    if (!logged)
      continue;
    ++records;
    const auto log = out.logs.of(line);
    const auto& action = logged->record.action;
    out.has_nodes = out.has_nodes || action.starts_with("config.") ||
                    action.starts_with("cluster.") || action.starts_with("attest.") ||
                    action.starts_with("key.");
    const bool is_of_coordinator = is_about_accounts(action) || action.starts_with("custos:");
    const auto change = audit::change_of(is_of_coordinator ? "" : "node", *logged);
    if (logged->record.outcome != "ok" && logged->record.outcome != audit::unknown_outcome)
      continue;
    const bool is_later = may_be_missing(change, after, accounts_created);
    const bool is_of_restored_site = after.history && after.history->era.number > 0;
    if (is_later || (is_of_restored_site && (bears_on_access(change) || ends_account(change))))
      out.changes.try_emplace({change.details.era, change.details.revision, change.time,
                               change.member("quarantined").to == true,
                               change.action + change.object + logged->record.detail},
                              found_change{action == repeat_action ? original_of(change) : change,
                                           is_later, log, logged->sequence});
  }
  if (std::error_code unreadable; records == 0 && std::filesystem::file_size(file, unreadable) != 0)
    warn("no audit record could be read from " + file.string() +
         ". If it is compressed, unpack it.");
  return records;
}

/// Returns the records that the backup may lack, and the restrictions that an earlier restore lost.
std::vector<audit::logged_change> missing_changes(ordered_changes found,
                                                  const backup::description& from,
                                                  const config_snapshot& backed_up,
                                                  const backed_up_accounts& accounts) {
  std::vector<found_change> ordered;
  for (auto& [position, one] : found)
    ordered.push_back(std::move(one));
  order_by_logs(ordered);
  std::vector<audit::logged_change> all;
  all.reserve(ordered.size());
  for (auto& one : ordered)
    all.push_back(std::move(one.change));
  mark_reused_names(all, backed_up);
  const auto is_forgotten =
      forgotten_restrictions(all, backed_up, from.history ? from.history->era.number : 0);
  const auto ends_account = forgotten_account_ends(all, accounts);
  std::vector<audit::logged_change> out;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (ordered[i].is_later || is_forgotten[i] || ends_account[i])
      out.push_back(std::move(all[i]));
  return out;
}

} // namespace

result<std::vector<audit::logged_change>> read_later_changes(const std::vector<std::string>& places,
                                                             const backup::description& after,
                                                             const config_snapshot& backed_up,
                                                             const backed_up_accounts& accounts) {
  const std::set<std::filesystem::path> compressed{".gz", ".xz", ".zst", ".bz2", ".zip"};
  collected_records found;
  for (const auto& place : places) {
    std::error_code failed;
    std::size_t records = 0;
    if (!std::filesystem::is_directory(place, failed))
      records = collect_later_changes(place, after, accounts.created, found);
    else
      for (std::filesystem::recursive_directory_iterator at(place, failed), end;
           !failed && at != end; at.increment(failed)) {
        if (compressed.contains(at->path().extension()))
          return field_error(errc::malformed, at->path(), "it is compressed. Unpack it first");
        if (at->is_regular_file(failed))
          records += collect_later_changes(at->path(), after, accounts.created, found);
      }
    if (failed || records == 0)
      return field_error(errc::not_found, place,
                         (failed ? failed.message() : "it has no audit record") +
                             ". Name a log, a folder of copies, or an export in JSON lines");
  }
  if (!places.empty() && !found.has_nodes)
    warn("--audit has no change that a node has recorded, so quarantines and revocations cannot be "
         "repeated. Add the nodes' logs, or the output of `custos audit export`.");
  auto out = missing_changes(std::move(found.changes), after, backed_up, accounts);
  std::set<std::string> tasks_at_nodes;
  for (const auto& change : out)
    if (change.is_configuration() && !change.details.task.empty())
      tasks_at_nodes.insert(change.details.task);
  std::erase_if(out, [&tasks_at_nodes](const audit::logged_change& change) {
    return is_restricting_call(change) && !change.is_unconfirmed &&
           tasks_at_nodes.contains(change.details.task);
  });
  return out;
}

std::vector<cluster::start_record>
records_of_repetitions(const std::vector<audit::logged_change>& changes, std::int64_t era) {
  std::vector<cluster::start_record> out;
  for (const auto& one : changes) {
    audit::config_change details;
    details.era = era;
    details.created = one.details.created;
    details.members.push_back({repeated_member, nullptr,
                               boost::json::string(one.action + " " + one.time + " " + one.who)});
    std::ranges::copy(one.details.members, std::back_inserter(details.members));
    out.push_back({repeat_action, one.object, audit::record_details{"", details}.text()});
  }
  return out;
}

} // namespace custos::cli
