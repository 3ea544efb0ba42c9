#include "actors/coordinator/hosts/host_objects.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/text.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace bj = boost::json;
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
bj::array replaced_in(std::vector<std::string> list, const std::string& from,
                      const std::string& to) {
  std::erase_if(list, [&](const std::string& one) { return one == from || one == to; });
  if (!to.empty())
    list.push_back(to);
  return bj::value_from(list).as_array();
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
    auto changed = rule.document;
    const bool is_provider = rule.kind == object_kind::key_provider;
    auto& holder = is_provider ? changed["access"].as_object() : changed;
    const bool would_admit_all = is_provider && to.empty() && named.size() == 1 &&
                                 json::array_of(holder, "host_groups").empty();
    holder["hosts"] = replaced_in(json::texts_of(holder, "hosts"), keeps_entry ? to : from,
                                  would_admit_all ? removed_host_name : to);
    if (const auto joined = json::texts_of(holder, "joined"); std::ranges::count(joined, from) != 0)
      holder["joined"] = replaced_in(joined, from, to);
    add_write(out, rule.kind, rule.name, rule.document, changed);
  }
  return out;
}

/// A token's word for a TPM lasts only as long as its host has it.
void end_vouching(config_writes& to, const host_objects& of) {
  if (!of.vouched_key.empty())
    to.push_back({object_kind::endorsement_key, of.vouched_key});
}

void add_tpm(bj::object& binding, const host_objects& of, const proved_tpm& tpm, bool pins_ak) {
  binding.emplace("ek_spki_sha256", tpm.keys.front());
  if (pins_ak && !tpm.ak_name.empty())
    binding["ak_name"] = tpm.ak_name;
  auto others = json::texts_of(binding, "other_keys");
  for (const auto& key : tpm.keys)
    if (key != json::text_of(binding, "ek_spki_sha256") && others.size() < tpm_keys_max &&
        std::ranges::find(others, key) == others.end())
      others.push_back(key);
  if (of.has_identities && !others.empty())
    binding["other_keys"] = bj::value_from(others);
}

} // namespace

void recall_named_hosts(host_rules& rules, const host_rules& earlier) {
  for (auto& rule : rules) {
    const auto found = std::ranges::find_if(earlier, [&rule](const host_rule& one) {
      return one.kind == rule.kind && one.name == rule.name;
    });
    rule.named_before = (found == earlier.end() ? rule : *found).named_hosts();
  }
}

std::vector<std::string> host_rule::named_hosts() const {
  const auto& rule =
      kind == object_kind::key_provider ? json::object_of(document, "access") : document;
  auto out = json::texts_of(rule, "hosts");
  std::ranges::move(json::texts_of(rule, "host_patterns"), std::back_inserter(out));
  return out;
}

bool host_rule::names(const std::string& host) const {
  return std::ranges::any_of(named_hosts(),
                             [&host](const auto& one) { return text::matches_pattern(host, one); });
}

bool host_objects::is_shut_out() const {
  return json::is_true(binding, "quarantined") || !quarantine.empty();
}

std::string host_objects::last_tpm() const {
  return json::text_of(binding.empty() ? forgotten : binding, "ek_spki_sha256");
}

bool host_objects::is_bound_to(const proved_tpm& tpm) const {
  return std::ranges::find(tpm.keys, json::text_of(binding, "ek_spki_sha256")) != tpm.keys.end();
}

bool host_objects::had_other_tpm(const proved_tpm& tpm) const {
  return !forgotten.empty() &&
         std::ranges::count(tpm.keys, json::text_of(forgotten, "ek_spki_sha256")) == 0;
}

config_writes plan_admission(const host_objects& of, const proved_tpm& tpm, bool pins_ak) {
  config_writes out;
  if (!of.binding.empty() && !of.is_bound_to(tpm))
    return out;
  auto binding = of.binding;
  add_tpm(binding, of, tpm, binding.empty() && pins_ak);
  if (const auto* const names = of.forgotten.if_contains("former_names"))
    binding["former_names"] = *names;
  binding.erase("removed");
  if (of.had_other_tpm(tpm))
    end_vouching(out, of);
  add_write(out, object_kind::host, of.host, of.binding, binding);
  return out;
}

config_writes plan_new_tpm(const host_objects& of, const proved_tpm& tpm) {
  bj::object binding;
  add_tpm(binding, of, tpm, of.binding.contains("ak_name"));
  if (of.binding.contains("former_names"))
    binding["former_names"] = of.binding.at("former_names");
  config_writes out;
  add_write(out, object_kind::host, of.host, of.binding, {});
  out.push_back({object_kind::host, of.host, json::canonical(binding)});
  if (!of.is_bound_to(tpm))
    end_vouching(out, of);
  if (json::value_of(of.boots, "ek_spki_sha256") == of.binding.at("ek_spki_sha256")) {
    auto boots = of.boots;
    boots["ek_spki_sha256"] = tpm.keys.front();
    boots.erase("waiting");
    boots["revision"] = json::number_of(of.boots, "revision") + 1;
    add_write(out, object_kind::host_boots, of.host, of.boots, boots);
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
  if (to.is_shut_out() &&
      (from.binding.empty() || !json::is_true(to.quarantine, "until_admission")))
    return field_error(errc::already_exists, "/id",
                       "the name " + to.host +
                           " is in quarantine. Choose another one, or lift that first");
  auto out = replace_in_rules(rules, from.host, to.host);
  if (from.binding.empty())
    return out; // The host has never attested, or the rename is being repeated.
  auto boots = from.boots;
  if (!boots.empty())
    boots["revision"] = json::number_of(to.boots, "revision") + 1;
  add_write(out, object_kind::host_boots, to.host, to.boots, boots);
  auto binding = from.binding;
  if (from.has_identities) {
    auto names = replaced_in(json::texts_of(binding, "former_names"), to.host, from.host);
    if (names.size() > former_names_max)
      names.erase(names.begin() + 1); // An agent that never restarts has the first one.
    binding["former_names"] = std::move(names);
  }
  add_write(out, object_kind::host, from.host, from.binding, {});
  add_write(out, object_kind::host, to.host, {}, binding);
  add_write(out, object_kind::host_boots, from.host, from.boots, {});
  return out;
}

config_writes plan_quarantine(const host_objects& of, bool on, bool is_member) {
  config_writes out;
  auto binding = of.binding;
  if (!binding.empty()) {
    // The flag of a removed host does not imply a quarantine, so an undo needs this step too.
    if (!on && binding.contains("removed"))
      add_write(out, object_kind::quarantine, of.host, of.quarantine, {});
    binding["quarantined"] = on;
    if (is_member)
      binding.erase("removed");
    add_write(out, object_kind::host, of.host, of.binding, binding);
    if (!on || !binding.contains("removed"))
      return out; // The nodes make the quarantine follow the flag.
  }
  auto quarantine = of.quarantine;
  if (json::array_of(quarantine, "keys").empty())
    quarantine["keys"] = replaced_in(json::texts_of(of.forgotten, "other_keys"), "",
                                     json::text_of(of.forgotten, "ek_spki_sha256"));
  quarantine.erase("until_admission");
  add_write(out, object_kind::quarantine, of.host, of.quarantine, on ? quarantine : bj::object());
  return out;
}

config_writes plan_removal(const host_objects& of, const host_rules& rules) {
  if (of.binding.empty()) {
    auto out = plan_retirement(of, rules);
    const bool is_name_blocked = !of.quarantine.empty() && retired_name(of) == of.host &&
                                 !json::is_true(of.quarantine, "until_admission");
    if (of.has_identities && !is_name_blocked)
      out.push_back(
          {object_kind::quarantine, of.host, R"({"removed":true,"until_admission":true})"});
    return out;
  }
  auto binding = of.binding;
  binding["quarantined"] = true;
  if (of.has_identities)
    binding["removed"] = true;
  config_writes out;
  end_vouching(out, of);
  add_write(out, object_kind::host, of.host, of.binding, binding);
  return out;
}

std::string retired_name(const host_objects& of) {
  const auto keys = json::texts_of(of.quarantine, "keys");
  const auto suffix = keys.empty() ? "" : "." + keys.front().substr(0, retired_key_digits);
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
  if (!of.quarantine.empty() && !json::is_true(of.quarantine, "until_admission")) {
    auto quarantine = of.quarantine;
    quarantine["removed"] = true;
    out.push_back({object_kind::quarantine, retired_name(of), json::canonical(quarantine)});
  }
  return out;
}

} // namespace custos::coordinator
