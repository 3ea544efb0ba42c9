#include "cli/disaster/later_changes.hpp"

#include "actors/audit/changes/sentences.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/disaster/forgotten_accounts.hpp"
#include "cli/disaster/repeated_quarantines.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/since.hpp"
#include "messages/clock.hpp"
#include "messages/host_identity.hpp"

namespace custos::cli {

namespace {

/// Returns the subject and the time of each record that sets or clears the flag of a host.
std::set<std::string> changed_flags(const std::vector<audit::logged_change>& changes,
                                    const std::vector<std::string>& subjects) {
  std::set<std::string> out;
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (changes[i].object.starts_with("hosts/") && is_about_quarantine(changes[i]))
      out.insert(subjects[i] + " " + changes[i].time);
  return out;
}

/// Returns whether a later quarantine or revocation of the same subject makes a change irrelevant.
bool is_superseded(const audit::logged_change& change, const audit::logged_change& last) {
  if (&change == &last)
    return false;
  if (change.object.starts_with("key-revocations/"))
    return last.action == "config.put";
  return (is_about_quarantine(change) || is_quarantine_object(change)) && begins_quarantine(last);
}

bool is_removal_of_person(const audit::logged_change& change) {
  return change.action == "custos:Administrators.delete" ||
         (change.action == "config.erase" && change.object.starts_with("principals/"));
}

/// Returns the keys that a record has withdrawn, or none unless it names them all and leaves the
/// generation as it was.
std::vector<std::string> single_keys_in(const audit::logged_change& change) {
  if (const auto* const id = change.member("key_id").from.if_string();
      change.action == "custos:Administrators.removeKey" && id != nullptr &&
      text::is_lower_hex(*id, 2 * sizeof(crypto::sha256_digest)))
    return {std::string(*id)};
  if (!change.object.starts_with("withdrawals/"))
    return {};
  const auto& generation = change.member("generation").to;
  const auto* listed = change.member("keys").to.if_array();
  if (listed == nullptr)
    listed = change.member("keys.added").to.if_array();
  if (listed == nullptr || !(generation.is_null() || generation == 0))
    return {};
  std::vector<std::string> out;
  for (const auto& one : *listed) {
    if (!one.is_string() ||
        !text::is_lower_hex(one.get_string(), 2 * sizeof(crypto::sha256_digest)))
      return {};
    out.emplace_back(one.get_string());
  }
  return out;
}

result<void> repeat_key_removal(cluster::config_state& state, const std::string& name,
                                const std::vector<std::string>& keys, repeated_changes& out) {
  const auto config = state.snapshot();
  const auto stored = config->withdrawals.find(name);
  auto next = stored == config->withdrawals.end() ? withdrawal{name} : stored->second;
  for (const auto& key : keys)
    if (std::ranges::count(next.keys, key) == 0)
      next.keys.push_back(key);
  out.withdrawals.push_back(next);
  return put_offline(state, name, next);
}

/// Withdraws all earlier certificates of an administrator, and removes one who was removed.
result<void> repeat_withdrawal(cluster::config_state& state, const audit::logged_change& change,
                               repeated_changes& out) {
  const auto config = state.snapshot();
  const auto name = change.name();
  const auto stored = config->withdrawals.find(name);
  auto next = stored == config->withdrawals.end() ? withdrawal{name} : stored->second;
  next.generation = std::max(next.generation + 1, unix_time_of(change.time).value_or(0));
  out.withdrawals.push_back(next);
  CUSTOS_CHECK(put_offline(state, name, next));
  if (!is_removal_of_person(change))
    return {};
  out.removed_principals.push_back(name);
  if (!config->principals.contains(name))
    return {};
  return apply_offline(state,
                       {"", config_action::erase, object_kind::principal, name, "", {}, "restore"});
}

/// Returns false unless the change is a revocation, or a quarantine that the backup can hold.
result<bool> repeat_restriction(cluster::config_state& state, const audit::logged_change& change,
                                const std::string& subject) {
  const auto name = subject.substr(subject.find('/') + 1);
  const bool has_objects = state.version() >= cluster_version_identities;
  const auto config = state.snapshot();
  // An admission ends a removal, but must not end the quarantine of a host that was removed too.
  const bool is_removal =
      change.member(is_quarantine_object(change) ? "until_admission" : "removed").to == true;
  if (begins_quarantine(change) && config->hosts.contains(name)) {
    auto binding = config->hosts.find(name)->second;
    binding.quarantined = true;
    binding.removed = is_removal && has_objects;
    CUSTOS_CHECK(put_offline(state, name, binding));
    return true;
  }
  if (begins_quarantine(change) && has_objects && !is_removal &&
      !config->quarantines.contains(name)) {
    CUSTOS_CHECK(put_offline(state, name, host_quarantine{name}));
    return true;
  }
  if (change.action != "config.put" || !subject.starts_with("key-revocations/"))
    return false;
  CUSTOS_CHECK(put_offline(state, name,
                           key_revocation{name, "revoked after the backup", "restore",
                                          unix_time_of(change.time).value_or(1)}));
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

result<repeated_changes> repeat_restrictions(cluster::config_state& state,
                                             const std::vector<audit::logged_change>& changes,
                                             const std::string& backup_created,
                                             const std::string& accounts_created) {
  auto subjects = subjects_of(changes, *state.snapshot());
  std::map<std::string, std::size_t> last;
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (!subjects[i].starts_with("hosts/") || is_about_quarantine(changes[i]))
      last[subjects[i]] = i;
  const auto quarantines = open_quarantines(changes, *state.snapshot(), subjects, last);
  const auto flags = changed_flags(changes, subjects);
  std::set<std::string> removed_keys;
  repeated_changes out;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& change = changes[i];
    const auto& created =
        change.node.empty() && !accounts_created.empty() ? accounts_created : backup_created;
    if (is_quarantine_object(change) && last[subjects[i]] != i &&
        flags.contains(subjects[i] + " " + change.time))
      continue; // The record of the host's flag stands for the same change.
    // A coordinator's own record is older than the backup only if an earlier restore has lost it.
    const bool is_missing = change.time >= created || (change.node.empty() && ends_account(change));
    // Servers that join get certificates of the first generation. Only a rekey ends the old ones.
    bool is_repeated =
        change.name() != coordinator_principal &&
        (is_removal_of_person(change) ||
         (change.action != "config.erase" && change.object.starts_with("withdrawals/")));
    if (const auto keys = single_keys_in(change); !keys.empty()) {
      const auto known = removed_keys.size();
      for (const auto& key : keys)
        removed_keys.insert(change.name() + " " + key);
      if (removed_keys.size() == known)
        continue; // The coordinator and a node have both recorded it.
      CUSTOS_CHECK(repeat_key_removal(state, change.name(), keys, out));
      is_repeated = true;
    } else if (is_repeated) {
      CUSTOS_CHECK(repeat_withdrawal(state, change, out));
    } else if (change.action == "user.remove") {
      // Even if the name was used again, the backup has the password of the person who was removed.
      out.removed_users.push_back(change.name());
      is_repeated = true;
    } else if (change.action == "custos:Members.delete") {
      // The host leaves the inventory again, unless it was let back in.
      const auto decision = last.find("hosts/" + change.name());
      is_repeated = decision != last.end() && state.snapshot()->hosts.contains(change.name()) &&
                    changes[decision->second].member("removed").to == true;
      if (is_repeated)
        out.removed_hosts.emplace_back(change.object.substr(0, change.object.find('/')),
                                       change.name());
    } else if (change.action == "custos:Administrators.accept") {
      // An invitation replaces a lost phone, whose codes must not work again. One in the second of
      // the backup may be in it, and is only listed.
      if (change.time != created)
        out.replaced_passwords.push_back(change.name());
    } else if (change.action == "custos:SignIn.set" || change.action == "custos:SignIn.remove") {
      // The backup's setting may admit groups that have lost their role since.
      out.ends_sign_in = out.ends_sign_in || is_missing;
      is_repeated = change.action == "custos:SignIn.remove" && is_missing;
    } else if (last[subjects[i]] == i) {
      CUSTOS_TRY(is_repeated, repeat_restriction(state, change, subjects[i]));
    }
    if (is_repeated)
      out.originals.emplace_back(change).object =
          change.object.starts_with("hosts/") ? subjects[i] : change.object;
    const auto newest = last.find(subjects[i]);
    const bool matters = newest == last.end() || !is_superseded(change, changes[newest->second]);
    if (is_repeated || (is_missing && matters))
      (is_repeated ? out.repeated : out.lost)
          .push_back(change.time + " " + audit::sentence_of(change) +
                     (!is_repeated && change.time == created
                          ? " (in the second of the backup, which may have it)"
                          : ""));
    out.undoes_rekey =
        out.undoes_rekey || (change.action == "cluster.rekey" && change.time > backup_created);
  }
  for (const auto& [subject, one] : quarantines)
    CUSTOS_CHECK(complete_quarantine(state, subject.substr(subject.find('/') + 1),
                                     changes[one.decision], one.tpms, out));
  return out;
}

void repeat_removals_for_coordinator(const config_snapshot& cluster,
                                     const std::string& accounts_created, repeated_changes& out) {
  const auto since = unix_time_of(accounts_created).value_or(0);
  for (const auto& [name, ended] : cluster.withdrawals) {
    // A removal sets the generation to its time. The name may have been given another role since.
    if (name == coordinator_principal || ended.generation < since ||
        (ended.generation == since && cluster.principals.contains(name)))
      continue;
    out.withdrawals.push_back(ended);
    out.removed_principals.push_back(name);
    out.repeated.push_back(timestamp(ended.generation) + " the access of " + text::printable(name) +
                           " was ended");
  }
}

} // namespace custos::cli
