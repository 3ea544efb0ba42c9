#include "runtime/cli/disaster/later_changes.hpp"

#include "actors/audit/changes/sentences.hpp"
#include "actors/protocol/client_certificate.hpp"

#include <fstream>

namespace custos::cli {

namespace {

/// Copies of a log have the same records, which this merges.
using changes_by_revision = std::map<std::pair<std::uint64_t, std::string>, audit::logged_change>;

/// Returns the number of records in the file. A collector may have put text before each.
std::size_t collect_later_changes(const std::filesystem::path& file,
                                  const backup::description& after, changes_by_revision& out) {
  std::ifstream in(file, std::ios::binary);
  std::size_t records = 0;
  for (std::string line; std::getline(in, line);) {
    const auto logged = audit::record_of(line.substr(std::min(line.find('{'), line.size())));
    if (!logged)
      continue;
    ++records;
    const auto change = audit::change_of("node", *logged);
    if (change.is_configuration() && change.details.revision > after.revision)
      out.try_emplace({change.details.revision, change.object}, change);
  }
  return records;
}

bool is_about_quarantine(const audit::logged_change& change) {
  return change.object.starts_with("hosts/") && !change.member("quarantined").member.empty() &&
         (!change.details.created || change.member("quarantined").to == true);
}

/// Returns whether the change was one that is repeated. `is_last` is false if it was undone.
result<bool> repeat_restriction(cluster::config_state& state, const audit::logged_change& change,
                                bool is_last, std::int64_t now) {
  const auto name = change.name();
  const auto config = state.snapshot();
  const bool erases = change.action == "config.erase";
  if (is_last && is_about_quarantine(change) && change.member("quarantined").to == true &&
      config->hosts.contains(name)) {
    auto binding = config->hosts.find(name)->second;
    binding.quarantined = true;
    CUSTOS_CHECK(put_offline(state, name, binding));
  } else if (is_last && !erases && change.object.starts_with("key-revocations/")) {
    CUSTOS_CHECK(
        put_offline(state, name, key_revocation{name, "revoked after the backup", "restore", now}));
  } else if (erases && change.object.starts_with("principals/") &&
             config->principals.contains(name)) {
    const auto generation = std::max(now, protocol::current_generation(*config, name) + 1);
    CUSTOS_CHECK(put_offline(state, name, withdrawal{name, generation}));
    CUSTOS_CHECK(apply_offline(
        state, {"", config_action::erase, object_kind::principal, name, "", {}, "restore"}));
  } else {
    return false;
  }
  return true;
}

} // namespace

result<void> put_offline(cluster::config_state& state, const std::string& name,
                         const cluster::config_object& object) {
  return apply_offline(state, {.kind = cluster::kind_of(object),
                               .name = name,
                               .document = cluster::write_object(object),
                               .actor = "restore"});
}

result<void> apply_offline(cluster::config_state& state, const config_command& command) {
  CUSTOS_TRY(auto applied, state.apply(command));
  state = std::move(applied.next);
  return {};
}

result<std::vector<audit::logged_change>> read_later_changes(const std::vector<std::string>& places,
                                                             const backup::description& after) {
  changes_by_revision found;
  for (const auto& place : places) {
    std::error_code failed;
    std::size_t records = 0;
    if (!std::filesystem::is_directory(place, failed))
      records = collect_later_changes(place, after, found);
    else
      for (std::filesystem::recursive_directory_iterator at(place, failed), end;
           !failed && at != end; at.increment(failed))
        if (at->path().extension() == ".jsonl")
          records += collect_later_changes(at->path(), after, found);
    if (failed || records == 0)
      return field_error(errc::not_found, place,
                         (failed ? failed.message() : "it has no audit record") +
                             ". Name a log, a folder of copies, or an export in JSON lines");
  }
  std::vector<audit::logged_change> out;
  for (auto& [revision, change] : found)
    out.push_back(std::move(change));
  return out;
}

result<repeated_changes> repeat_restrictions(cluster::config_state& state,
                                             const std::vector<audit::logged_change>& changes,
                                             std::int64_t now) {
  std::map<std::string, const audit::logged_change*> last;
  for (const auto& change : changes)
    if (!change.object.starts_with("hosts/") || is_about_quarantine(change))
      last[change.object] = &change;
  repeated_changes out;
  for (const auto& change : changes) {
    CUSTOS_TRY(const bool is_repeated,
               repeat_restriction(state, change, last[change.object] == &change, now));
    (is_repeated ? out.repeated : out.lost)
        .push_back(change.time + " " + audit::sentence_of(change));
    if (is_repeated && change.object.starts_with("principals/"))
      out.removed_principals.push_back(change.name());
  }
  return out;
}

} // namespace custos::cli
