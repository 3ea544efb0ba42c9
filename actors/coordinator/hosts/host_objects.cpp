#include "actors/coordinator/hosts/host_objects.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/text.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using cluster::decode_object;
using cluster::editable;
using protocol::config_writes;

namespace {

constexpr std::size_t retired_key_digits = 8;

/// Adds a write that applies only to `before`, unless nothing changes. An empty object is none.
void add_write(config_writes& to, object_kind kind, const std::string& name,
               const bj::object& before, const bj::object& after) {
  const auto text_of = [](const bj::object& o) { return o.empty() ? "" : json::canonical(o); };
  if (before != after)
    to.push_back({kind, name, text_of(after), protocol::digest_of_document(text_of(before))});
}

/// Returns a list with `to` at its end in place of `from`. An empty `to` is left out.
std::vector<std::string> replaced_in(std::vector<std::string> list, const std::string& from,
                                     const std::string& to) {
  std::erase_if(list, [&](const std::string& one) { return one == from || one == to; });
  if (!to.empty())
    list.push_back(to);
  return list;
}

bj::object provider_with_host(const bj::object& stored, const std::string& from,
                              const std::string& to) {
  editable<key_provider> provider(stored);
  auto& access = provider->access;
  const bool would_admit_all = to.empty() &&
                               access.hosts.size() + access.host_patterns.size() == 1 &&
                               access.host_groups.empty();
  access.hosts = replaced_in(access.hosts, from, would_admit_all ? removed_host_name : to);
  return provider.document();
}

bj::object group_with_host(const bj::object& stored, const std::string& from, const std::string& to,
                           bool keeps_entry) {
  editable<host_group> group(stored);
  group.set_verbatim(&host_group::hosts, bj::value_from(replaced_in(hosts_and_patterns_of(*group),
                                                                    keeps_entry ? to : from, to)));
  if (std::ranges::count(group->joined, from) != 0)
    group->joined = replaced_in(group->joined, from, to);
  return group.document();
}

config_writes replace_in_rules(const host_rules& rules, const std::string& from,
                               const std::string& to) {
  config_writes out;
  for (const auto& rule : rules) {
    const auto named = rule.named_hosts();
    if (std::ranges::find(named, from) == named.end())
      continue;
    // An entry that is older than the rename was meant for another host, so an undo leaves it.
    const bool keeps_entry = std::ranges::count(rule.named_before, from) != 0;
    if (keeps_entry && std::ranges::count(rule.named_before, to) == 0)
      continue;
    const auto changed = rule.kind == object_kind::key_provider
                             ? provider_with_host(rule.document, keeps_entry ? to : from, to)
                             : group_with_host(rule.document, from, to, keeps_entry);
    add_write(out, rule.kind, rule.name, rule.document, changed);
  }
  return out;
}

/// A token's word for a TPM lasts only as long as its host has it.
void end_vouching(config_writes& to, const host_objects& of) {
  if (!of.vouched_key.empty())
    to.push_back({object_kind::endorsement_key, of.vouched_key});
}

bytes digest_of_proved_key(const std::string& key) {
  return crypto::from_hex(key).value();
}

std::string endorsement_key_in(const bj::object& binding) {
  return crypto::hex(decode_object<host_binding>(binding).ek_spki_sha256);
}

void add_tpm(host_binding& binding, const host_objects& of, const proved_tpm& tpm, bool pins_ak) {
  if (binding.ek_spki_sha256.empty())
    binding.ek_spki_sha256 = digest_of_proved_key(tpm.keys.front());
  if (pins_ak && !tpm.ak_name.empty())
    binding.ak_name = crypto::from_hex(tpm.ak_name).value();
  // record_further_keys() completes only those bindings that have no further key yet.
  if (!of.has_identities || tpm.has_slow_keys)
    return;
  auto& others = binding.other_keys;
  for (const auto& one : tpm.keys)
    if (auto key = digest_of_proved_key(one); key != binding.ek_spki_sha256 &&
                                              others.size() < tpm_keys_max &&
                                              std::ranges::find(others, key) == others.end())
      others.push_back(std::move(key));
}

/// Records the decision in a new quarantine, if the nodes can store it.
void record_decision(host_quarantine& in, const host_objects& of,
                     const protocol::host_decision& decision) {
  if (!of.keeps_decisions)
    return;
  in.reason = decision.reason;
  in.by = decision.by;
  in.since = decision.since;
}

/// Returns the quarantine of a host, or a new one with the keys of its forgotten binding.
bj::object lasting_quarantine(const host_objects& of, const protocol::host_decision& decision) {
  editable<host_quarantine> quarantine(
      of.quarantine.empty() ? cluster::encode_object(host_quarantine()) : of.quarantine);
  if (const auto forgotten = decode_object<host_binding>(of.forgotten);
      quarantine->keys.empty() && !forgotten.ek_spki_sha256.empty()) {
    quarantine->keys = forgotten.other_keys;
    std::erase(quarantine->keys, forgotten.ek_spki_sha256);
    quarantine->keys.push_back(forgotten.ek_spki_sha256);
  }
  if (of.quarantine.empty() || quarantine->until_admission)
    record_decision(*quarantine, of, decision);
  quarantine->until_admission = false;
  return quarantine.document();
}

} // namespace

std::vector<std::string> hosts_and_patterns_of(const host_group& group) {
  auto out = group.hosts;
  out.insert(out.end(), group.host_patterns.begin(), group.host_patterns.end());
  return out;
}

void recall_named_hosts(host_rules& rules, const host_rules& earlier) {
  for (auto& rule : rules) {
    const auto found = std::ranges::find_if(earlier, [&rule](const host_rule& one) {
      return one.kind == rule.kind && one.name == rule.name;
    });
    auto before = rule;
    if (found != earlier.end())
      for (const auto& [member, value] : found->document) {
        if (value.is_null())
          before.document.erase(member);
        else
          before.document[member] = value;
      }
    rule.named_before = before.named_hosts();
  }
}

std::vector<std::string> host_rule::named_hosts() const {
  if (kind == object_kind::host_group)
    return hosts_and_patterns_of(decode_object<host_group>(document));
  auto access = decode_object<key_provider>(document).access;
  std::ranges::move(access.host_patterns, std::back_inserter(access.hosts));
  return std::move(access.hosts);
}

bool host_rule::names(const std::string& host) const {
  return std::ranges::any_of(named_hosts(),
                             [&host](const auto& one) { return text::matches_pattern(host, one); });
}

host_binding host_objects::bound() const {
  return decode_object<host_binding>(binding);
}

host_quarantine host_objects::quarantined() const {
  return decode_object<host_quarantine>(quarantine);
}

bool host_objects::is_shut_out() const {
  return bound().quarantined || !quarantine.empty();
}

std::string host_objects::last_tpm() const {
  return endorsement_key_in(binding.empty() ? forgotten : binding);
}

bool host_objects::is_bound_to(const proved_tpm& tpm) const {
  return std::ranges::find(tpm.keys, endorsement_key_in(binding)) != tpm.keys.end();
}

bool host_objects::had_other_tpm(const proved_tpm& tpm) const {
  return !forgotten.empty() && std::ranges::count(tpm.keys, endorsement_key_in(forgotten)) == 0;
}

config_writes plan_admission(const host_objects& of, const proved_tpm& tpm, bool pins_ak) {
  config_writes out;
  if (!of.binding.empty() && !of.is_bound_to(tpm))
    return out;
  editable<host_binding> binding(of.binding);
  add_tpm(*binding, of, tpm, of.binding.empty() && pins_ak);
  if (auto names = decode_object<host_binding>(of.forgotten).former_names; !names.empty())
    binding->former_names = std::move(names);
  binding->removed = false;
  if (of.had_other_tpm(tpm))
    end_vouching(out, of);
  add_write(out, object_kind::host, of.host, of.binding, binding.document());
  return out;
}

config_writes plan_new_tpm(const host_objects& of, const proved_tpm& tpm) {
  const auto before = of.bound();
  editable<host_binding> binding;
  add_tpm(*binding, of, tpm, !before.ak_name.empty());
  binding->former_names = before.former_names;
  config_writes out;
  add_write(out, object_kind::host, of.host, of.binding, {});
  out.push_back({object_kind::host, of.host, json::canonical(binding.document())});
  if (!of.is_bound_to(tpm))
    end_vouching(out, of);
  if (editable<host_boots> boots(of.boots);
      !of.boots.empty() && boots->ek_spki_sha256 == before.ek_spki_sha256) {
    boots->ek_spki_sha256 = binding->ek_spki_sha256;
    boots->waiting.reset();
    ++boots->revision;
    add_write(out, object_kind::host_boots, of.host, of.boots, boots.document());
  }
  return out;
}

result<config_writes> plan_rename(const host_objects& from, const host_objects& to,
                                  const host_rules& rules) {
  if (from.is_shut_out())
    return field_error(errc::forbidden, "member",
                       "the host is in quarantine: lift that first, or remove the host");
  if (!from.binding.empty() && !to.binding.empty())
    return field_error(errc::already_exists, "/id",
                       "host " + to.host +
                           " is bound to another TPM: `custos host forget` takes that back");
  // A binding ends the kind of quarantine that the removal of an unbound host leaves behind.
  if (to.is_shut_out() && (from.binding.empty() || !to.quarantined().until_admission))
    return field_error(errc::already_exists, "/id",
                       "the name " + to.host +
                           " is in quarantine. Choose another one, or lift that first");
  auto out = replace_in_rules(rules, from.host, to.host);
  if (from.binding.empty())
    return out; // The host has never attested, or the rename is being repeated.
  editable<host_boots> boots(from.boots);
  if (!from.boots.empty())
    boots->revision = decode_object<host_boots>(to.boots).revision + 1;
  add_write(out, object_kind::host_boots, to.host, to.boots, boots.document());
  editable<host_binding> binding(from.binding);
  if (from.has_identities) {
    auto& names = binding->former_names;
    names = replaced_in(names, to.host, from.host);
    if (names.size() > former_names_max)
      names.erase(names.begin() + 1); // An agent that never restarts has the first one.
  }
  add_write(out, object_kind::host, from.host, from.binding, {});
  add_write(out, object_kind::host, to.host, {}, binding.document());
  add_write(out, object_kind::host_boots, from.host, from.boots, {});
  return out;
}

config_writes plan_quarantine(const host_objects& of, bool on, bool is_member,
                              const protocol::host_decision& decision) {
  editable<host_binding> binding(of.binding);
  const bool was_removed = binding->removed;
  binding->quarantined = on;
  if (is_member)
    binding->removed = false;
  // The nodes make the quarantine follow the flag, but they do not know the decision, and the flag
  // of a removed host does not imply a quarantine. An undo needs the object for the same reasons.
  config_writes out;
  if (of.binding.empty() || of.keeps_decisions || (on ? binding->removed : was_removed))
    add_write(out, object_kind::quarantine, of.host, of.quarantine,
              on ? lasting_quarantine(of, decision) : bj::object());
  if (!of.binding.empty())
    add_write(out, object_kind::host, of.host, of.binding, binding.document());
  return out;
}

std::string why_reason_is_not_kept(const host_objects& of,
                                   const protocol::host_decision& decision) {
  const auto earlier = of.quarantined();
  if (decision.reason.empty() || decision.reason == earlier.reason)
    return "";
  if (!of.keeps_decisions)
    return "not all nodes are upgraded";
  return of.quarantine.empty() || earlier.until_admission ? ""
                                                          : of.host + " was in quarantine already";
}

config_writes plan_removal(const host_objects& of, const host_rules& rules,
                           const protocol::host_decision& decision) {
  if (of.binding.empty()) {
    auto out = plan_retirement(of, rules);
    const bool is_name_blocked =
        !of.quarantine.empty() && retired_name(of) == of.host && !of.quarantined().until_admission;
    if (of.has_identities && !is_name_blocked) {
      editable<host_quarantine> quarantine;
      quarantine->removed = true;
      quarantine->until_admission = true;
      record_decision(*quarantine, of, decision);
      out.push_back({object_kind::quarantine, of.host, json::canonical(quarantine.document())});
    }
    return out;
  }
  editable<host_binding> binding(of.binding);
  binding->quarantined = true;
  if (of.has_identities)
    binding->removed = true;
  config_writes out;
  end_vouching(out, of);
  add_write(out, object_kind::host, of.host, of.binding, binding.document());
  return out;
}

std::string retired_name(const host_objects& of) {
  const auto keys = of.quarantined().keys;
  const auto suffix =
      keys.empty() ? "" : "." + crypto::hex(keys.front()).substr(0, retired_key_digits);
  return of.host.ends_with(suffix)
             ? of.host
             : of.host.substr(0, object_name_bytes_max - suffix.size()) + suffix;
}

config_writes plan_retirement(const host_objects& of, const host_rules& rules) {
  auto out = replace_in_rules(rules, of.host, "");
  end_vouching(out, of);
  add_write(out, object_kind::host, of.host, of.binding, {});
  add_write(out, object_kind::host_boots, of.host, of.boots, {});
  add_write(out, object_kind::quarantine, of.host, of.quarantine, {});
  if (!of.quarantine.empty() && !of.quarantined().until_admission) {
    editable<host_quarantine> quarantine(of.quarantine);
    quarantine->removed = true;
    out.push_back(
        {object_kind::quarantine, retired_name(of), json::canonical(quarantine.document())});
  }
  return out;
}

} // namespace custos::coordinator
