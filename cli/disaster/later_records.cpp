#include "cli/disaster/later_records.hpp"

#include "actors/audit/open_changes.hpp"
#include "cli/warn.hpp"

#include <filesystem>
#include <fstream>

namespace custos::cli {

namespace {

/// This merges the copies of a record. Changes to hosts do not raise the revision, and nothing
/// orders those of one second. A quarantine then comes last.
using change_position = std::tuple<std::int64_t, std::uint64_t, std::string, bool, std::string>;
using ordered_changes = std::map<change_position, audit::logged_change>;

/// Returns whether this is a coordinator's change of users, passwords, second factors or roles.
bool is_about_accounts(std::string_view action) {
  return action.starts_with("user.") || action.starts_with("role.");
}

bool may_be_missing(const audit::logged_change& change, const backup::description& from) {
  const bool is_later = change.time > from.created;
  if (change.is_unfinished_removal())
    return change.time >= from.created;
  if (!change.is_configuration())
    return change.time >= from.created &&
           (change.action == "cluster.rekey" || change.action == "cluster.remove" ||
            change.action == "custos:Backups.setRecoveryKey" || is_about_accounts(change.action));
  const bool is_of_later_era = from.history && change.details.era > from.history->era.number;
  return is_later || is_of_later_era || change.details.revision > from.revision ||
         (change.details.revision == from.revision &&
          (change.object.starts_with("hosts/") || change.object.starts_with("quarantines/")));
}

/// Returns the number of records in the file. A collector may have put text before each.
std::size_t collect_later_changes(const std::filesystem::path& file,
                                  const backup::description& after, ordered_changes& out) {
  std::ifstream in(file, std::ios::binary);
  std::size_t records = 0;
  for (std::string line; std::getline(in, line);) {
    line.erase(line.rfind('}') + 1);
    const auto logged = audit::record_of(line.substr(std::min(line.find('{'), line.size())));
    if (!logged)
      continue;
    ++records;
    const auto& action = logged->record.action;
    const bool is_of_coordinator = is_about_accounts(action) || action.starts_with("custos:");
    const auto change = audit::change_of(is_of_coordinator ? "" : "node", *logged);
    if ((logged->record.outcome == "ok" || logged->record.outcome == audit::unknown_outcome) &&
        may_be_missing(change, after))
      out.try_emplace({change.details.era, change.details.revision, change.time,
                       change.member("quarantined").to == true,
                       change.action + change.object + logged->record.detail},
                      change);
  }
  if (std::error_code unreadable; records == 0 && std::filesystem::file_size(file, unreadable) != 0)
    warn("no audit record could be read from " + file.string() +
         ". If it is compressed, unpack it.");
  return records;
}

} // namespace

result<std::vector<audit::logged_change>> read_later_changes(const std::vector<std::string>& places,
                                                             const backup::description& after) {
  const std::set<std::filesystem::path> compressed{".gz", ".xz", ".zst", ".bz2", ".zip"};
  ordered_changes found;
  for (const auto& place : places) {
    std::error_code failed;
    std::size_t records = 0;
    if (!std::filesystem::is_directory(place, failed))
      records = collect_later_changes(place, after, found);
    else
      for (std::filesystem::recursive_directory_iterator at(place, failed), end;
           !failed && at != end; at.increment(failed)) {
        if (compressed.contains(at->path().extension()))
          return field_error(errc::malformed, at->path(), "it is compressed. Unpack it first");
        if (at->is_regular_file(failed))
          records += collect_later_changes(at->path(), after, found);
      }
    if (failed || records == 0)
      return field_error(errc::not_found, place,
                         (failed ? failed.message() : "it has no audit record") +
                             ". Name a log, a folder of copies, or an export in JSON lines");
  }
  std::vector<audit::logged_change> out;
  for (auto& [position, change] : found)
    out.push_back(std::move(change));
  return out;
}

} // namespace custos::cli
