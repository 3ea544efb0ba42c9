#include "cli/disaster/forgotten_restrictions.hpp"

#include "cli/disaster/repeated_quarantines.hpp"
#include "cli/since.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

bool is_record_of_host(const audit::logged_change& change) {
  return change.object.starts_with("hosts/") || change.object.starts_with("quarantines/");
}

/// Returns whether a record of withdrawn certificates has more than the backup's `known` ones.
bool withdraws_more(const audit::logged_change& change, const withdrawal& known) {
  if (const auto* const generation = change.member("generation").to.if_int64())
    if (*generation > known.generation)
      return true;
  for (const char* const member : {"keys", "keys.added"})
    if (const auto* const keys = change.member(member).to.if_array())
      for (const auto& key : *keys)
        if (key.is_string() && std::ranges::count(known.keys, std::string(key.get_string())) == 0)
          return known.generation < unix_time_of(change.time).value_or(0);
  return false;
}

/// Returns whether the record takes an access away that the backup still gives.
bool is_missing_in(const config_snapshot& backup, const audit::logged_change& change,
                   const std::string& subject) {
  const auto name = subject.substr(subject.find('/') + 1);
  const bool is_put = change.action == "config.put";
  if (is_record_of_host(change))
    return begins_quarantine(change) && exclusion_of(backup, name) == host_exclusion::none;
  if (change.object.starts_with("key-revocations/"))
    return is_put && !backup.key_revocations.contains(name);
  const auto found = backup.withdrawals.find(name);
  const auto known = found == backup.withdrawals.end() ? withdrawal{name} : found->second;
  if (change.object.starts_with("withdrawals/"))
    return is_put && withdraws_more(change, known);
  // A removal sets the generation to its time, a moment before the record is written.
  return !is_put && backup.principals.contains(name) &&
         known.generation < unix_time_of(change.time).value_or(0) - 1;
}

} // namespace

bool bears_on_access(const audit::logged_change& change) {
  return change.is_configuration() &&
         (is_record_of_host(change) || change.object.starts_with("key-revocations/") ||
          change.object.starts_with("principals/") || change.object.starts_with("withdrawals/"));
}

std::vector<bool> forgotten_restrictions(const std::vector<audit::logged_change>& changes,
                                         const config_snapshot& backup, std::int64_t era) {
  const auto subjects = subjects_of(changes, backup);
  std::vector<bool> out(changes.size());
  std::map<std::string, bool> is_open; // Whether a subject's last record is a missing restriction.
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& change = changes[i];
    // A quarantine outlasts the other changes of a binding.
    if (!bears_on_access(change) ||
        (change.object.starts_with("hosts/") && !is_about_quarantine(change)))
      continue;
    out[i] = change.details.era < era && is_missing_in(backup, change, subjects[i]);
    is_open[subjects[i]] = out[i];
  }
  // Nothing ends a withdrawal, and the other records of a host name its TPM.
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (!changes[i].object.starts_with("withdrawals/"))
      out[i] = is_open[subjects[i]] && (out[i] || is_record_of_host(changes[i]));
  return out;
}

} // namespace custos::cli
