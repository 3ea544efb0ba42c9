#include "cli/disaster/forgotten_restrictions.hpp"

#include "cli/since.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

bool is_record_of_host(const audit::logged_change& change) {
  return change.object.starts_with("hosts/") || change.object.starts_with("quarantines/");
}

std::string restricted_subject(const audit::logged_change& change) {
  return is_record_of_host(change) ? "hosts/" + change.name() : change.object;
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

} // namespace

bool bears_on_access(const audit::logged_change& change) {
  return change.is_configuration() &&
         (is_record_of_host(change) || change.object.starts_with("key-revocations/") ||
          change.object.starts_with("principals/") || change.object.starts_with("withdrawals/"));
}

bool forgotten_restrictions::is_missing(const audit::logged_change& change) const {
  const auto name = change.name();
  const bool is_put = change.action == "config.put";
  if (change.details.era >= era_)
    return false;
  if (is_record_of_host(change))
    return is_put && change.member("quarantined").to != false &&
           exclusion_of(backup_, name) == host_exclusion::none;
  if (change.object.starts_with("key-revocations/"))
    return is_put && !backup_.key_revocations.contains(name);
  const auto found = backup_.withdrawals.find(name);
  const auto known = found == backup_.withdrawals.end() ? withdrawal{name} : found->second;
  if (change.object.starts_with("withdrawals/"))
    return is_put && withdraws_more(change, known);
  // A removal sets the generation to its time.
  return !is_put && backup_.principals.contains(name) &&
         known.generation < unix_time_of(change.time).value_or(0) - 1;
}

void forgotten_restrictions::follow(const audit::logged_change& change) {
  if (change.object.starts_with("hosts/") && change.member("quarantined").to.is_null())
    return; // A quarantine outlasts the other changes of a binding.
  if (is_missing(change))
    open_.insert(restricted_subject(change));
  else
    open_.erase(restricted_subject(change));
}

bool forgotten_restrictions::needs(const audit::logged_change& change) const {
  // Nothing ends a withdrawal, and the other records of a host name its TPM.
  if (change.object.starts_with("withdrawals/"))
    return is_missing(change);
  return open_.contains(restricted_subject(change)) &&
         (is_record_of_host(change) || is_missing(change));
}

} // namespace custos::cli
