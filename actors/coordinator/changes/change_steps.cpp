#include "actors/coordinator/changes/change_steps.hpp"

#include "actors/coordinator/images/image_versions.hpp"
#include "adapters/json/json.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/kept_members.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;
using cluster::decode_object;

namespace {

std::set<std::string> differing_members(const bj::object& a, const bj::object& b) {
  std::set<std::string> out;
  for (const auto* const side : {&a, &b})
    for (const auto& member : *side)
      if (json::value_of(a, member.key()) != json::value_of(b, member.key()))
        out.emplace(member.key());
  return out;
}

bj::object only_members(const bj::object& from, const std::set<std::string>& names) {
  bj::object out;
  for (const auto& name : names)
    if (const auto* const value = from.if_contains(name))
      out[name] = *value;
  return out;
}

/// Returns what administrators have written of an object.
bj::object written_part(object_kind kind, const bj::object& document) {
  bj::object out;
  for (const auto& member : document)
    if (!protocol::is_member_made_by_cluster(kind, member.key()))
      out[member.key()] = member.value();
  if (const auto days = json::number_of(json::object_of(out, "rotation"), "interval_days");
      out.erase("rotation") != 0 && days != 0)
    out["rotation"] = bj::object{{"interval_days", days}};
  return out;
}

bool is_credential(object_kind kind) {
  return kind == object_kind::principal || kind == object_kind::withdrawal ||
         kind == object_kind::token_key || kind == object_kind::consumer_principal;
}

/// Returns whether the boot that waits in the first host-boots document is accepted in the second.
bool is_waiting_boot_among(const bj::object& announced, const bj::object& accepted) {
  const auto waiting = decode_object<host_boots>(announced).waiting;
  return waiting && !waiting->boot.id.empty() &&
         std::ranges::count(decode_object<host_boots>(accepted).boots, waiting->boot.id,
                            &accepted_boot::id) != 0;
}

/// Returns false if the document is not what the step has left.
bool revert(object_kind kind, const change_step& step, maybe_document& document) {
  if (document.has_value() != step.after.has_value())
    return false;
  if (!step.before || !step.after) {
    const bool is_same = !document || written_part(kind, *document) == step.after;
    document = step.before;
    return is_same;
  }
  const auto names = differing_members(*step.before, *step.after);
  if (!document || only_members(written_part(kind, *document), names) != *step.after)
    return false;
  for (const auto& name : names)
    if (!protocol::is_member_made_by_cluster(kind, name)) // A newer announcement stays.
      document->erase(name);
  document->insert(step.before->begin(), step.before->end());
  if (kind == object_kind::host_boots && is_waiting_boot_among(*document, *document)) {
    cluster::editable<host_boots> boots(*document);
    boots->waiting.reset();
    document = boots.document();
  }
  return true;
}

bool is_harmless_member(std::string_view name) {
  constexpr auto harmless = std::to_array<std::string_view>(
      {"description", "reason", "path", "login_audiences", "updates", "retire_after_days",
       "strict_changes", "token_life_s", "challenge_life_s", "reporting_token_life_s",
       "ak_certificate_life_s", "evidence_hosts_max", "ear_claims"});
  return std::ranges::contains(harmless, name);
}

/// Returns whether a further entry in this member of an object only accepts more.
bool is_list_of_grants(std::string_view name) {
  constexpr auto grants = std::to_array<std::string_view>(
      {"hosts", "joined", "certificates", "firmware", "parts", "codenames", "received"});
  return std::ranges::contains(grants, name);
}

template <class List>
bool has_gained_only(const List& before, const List& after) {
  return std::ranges::all_of(
      before, [&after](const auto& one) { return std::ranges::contains(after, one); });
}

/// Returns whether every host that opens a key of the provider still opens it afterwards.
bool only_widens(const key_provider& before, const key_provider& after) {
  const auto& a = before.access;
  const auto& b = after.access;
  // An empty list admits everything.
  const auto is_wider = [](const auto& former, const auto& current) {
    return current.empty() || (!former.empty() && has_gained_only(former, current));
  };
  const auto names_hosts = [](const access_rule& rule) {
    return !rule.hosts.empty() || !rule.host_patterns.empty() || !rule.host_groups.empty();
  };
  const bool keeps_hosts =
      !names_hosts(b) || (names_hosts(a) && has_gained_only(a.hosts, b.hosts) &&
                          has_gained_only(a.host_patterns, b.host_patterns) &&
                          has_gained_only(a.host_groups, b.host_groups));
  const bool keeps_claims = std::ranges::all_of(b.claims, [&](const auto& claim) {
    return a.claims.contains(claim.first) && is_wider(a.claims.at(claim.first), claim.second);
  });
  return keeps_hosts && keeps_claims && is_wider(a.images, b.images) &&
         is_wider(a.machines, b.machines) && before.mode == after.mode &&
         before.owners.machine_group == after.owners.machine_group &&
         (before.owners.refuse_unowned || !after.owners.refuse_unowned) &&
         before.primary_keys.size() <= after.primary_keys.size();
}

/// Objects are written before those that name them, and erased after them.
int position_in_batch(const protocol::config_write& write) {
  const bool is_named =
      write.kind == object_kind::base_image || write.kind == object_kind::host_group;
  if (write.document.empty())
    return is_named ? 4 : 0;
  if (write.kind == object_kind::quarantine)
    return 3;
  return is_named ? 1 : 2;
}

} // namespace

bool names_group(const key_provider& provider, const std::string& group) {
  return provider.owners.new_keys == "group:" + group || provider.owners.machine_group == group ||
         std::ranges::count(provider.access.host_groups, group) != 0;
}

bool may_affect_hosts(object_kind kind, const maybe_document& before, const maybe_document& after) {
  if (is_credential(kind) || before == after)
    return false;
  if (!before)
    return kind != object_kind::endorsement_key && kind != object_kind::host &&
           kind != object_kind::software_package &&
           (kind != object_kind::tpm_ca || (after && after->contains("crls")));
  if (!after)
    return true;
  auto names = differing_members(*before, *after);
  if (kind == object_kind::key_provider)
    return names.contains("access") || names.contains("owners") || names.contains("mode") ||
           decode_object<key_provider>(*after).primary_keys.size() <
               decode_object<key_provider>(*before).primary_keys.size();
  return !std::ranges::all_of(names, is_harmless_member);
}

bool may_take_keys(object_kind kind, const maybe_document& before, const maybe_document& after) {
  using enum object_kind;
  if (!may_affect_hosts(kind, before, after))
    return false;
  if (!after)
    return true;
  if (!before && kind != settings && kind != key_holder)
    return kind == denial || kind == key_revocation || kind == software_ban || kind == quarantine ||
           kind == tpm_ca;
  const auto former = before.value_or(bj::object());
  if (kind == key_provider)
    return !only_widens(decode_object<custos::key_provider>(former),
                        decode_object<custos::key_provider>(*after));
  return !std::ranges::all_of(differing_members(former, *after), [&](const std::string& name) {
    return is_harmless_member(name) || name == "generation" ||
           (is_list_of_grants(name) &&
            has_gained_only(json::array_of(former, name), json::array_of(*after, name)));
  });
}

bool only_admits(object_kind kind, const maybe_document& before, const maybe_document& after) {
  if (kind == object_kind::quarantine)
    return !after;
  if (!before || !after)
    return false;
  if (kind == object_kind::host)
    return decode_object<host_binding>(*before).quarantined ||
           !decode_object<host_binding>(*after).quarantined;
  const auto hosts = json::texts_of(*after, "hosts");
  const std::set<std::string> kept(hosts.begin(), hosts.end());
  return kind == object_kind::host_group &&
         std::ranges::all_of(json::texts_of(*before, "hosts"),
                             [&kept](const auto& host) { return kept.contains(host); });
}

std::string why_final(object_kind kind, const maybe_document& before, const maybe_document& after) {
  if (is_credential(kind))
    return "credentials and signing keys are never brought back";
  if (kind != object_kind::key_provider || !before || !after)
    return "";
  const auto is_made = [kind](const std::string& name) {
    return protocol::is_member_made_by_cluster(kind, name);
  };
  return std::ranges::any_of(differing_members(*before, *after), is_made)
             ? "a provider's former primary keys, passwords and certificates are not kept"
             : "";
}

change_step step_of(object_kind kind, const std::string& name, maybe_document before,
                    maybe_document after) {
  if (kind == object_kind::key_holder && !before)
    before.emplace(); // An empty one means the same, and keeps the generation.
  if (after)
    after = written_part(kind, *after);
  if (before && after) {
    auto written = written_part(kind, *before);
    // If its approval is undone, the boot must wait again, or the host would seem safe to reboot.
    if (kind == object_kind::host_boots && is_waiting_boot_among(*before, *after))
      written["waiting"] = before->at("waiting");
    before = std::move(written);
    const auto names = differing_members(*before, *after);
    before = only_members(*before, names);
    after = only_members(*after, names);
  }
  return {"", std::string(to_string(kind)), name, std::move(before), std::move(after)};
}

namespace {

/// Returns whether undoing `earlier` would bring back something about a host that `later` has
/// outdated in another object: a quarantine that has ended, or approvals for a replaced TPM.
bool outdates_host(const change_step& later, const change_step& earlier) {
  if (later.name != earlier.name || !earlier.before || !later.before)
    return false;
  const auto host = to_string(object_kind::host);
  if (earlier.kind == host && later.kind == to_string(object_kind::quarantine))
    return !earlier.after && !later.after &&
           decode_object<host_binding>(*earlier.before).quarantined;
  const auto boots_in = [](const maybe_document& one) {
    return one ? decode_object<host_boots>(*one).boots.size() : 0;
  };
  return earlier.kind == to_string(object_kind::host_boots) && later.kind == host && later.after &&
         boots_in(earlier.before) > boots_in(earlier.after) &&
         decode_object<host_binding>(*later.before).ek_spki_sha256 !=
             decode_object<host_binding>(*later.after).ek_spki_sha256;
}

/// Returns whether `later` has imported a version that `earlier` had deleted. The two may be stored
/// under different names.
bool imports_version_again(const change_step& later, const change_step& earlier) {
  if (earlier.kind != to_string(object_kind::base_image) || later.kind != earlier.kind ||
      earlier.after || !earlier.before || later.before || !later.after)
    return false;
  const auto deleted = version_in(earlier.name, *earlier.before);
  const auto imported = version_in(later.name, *later.after);
  return deleted.name == imported.name && deleted.version == imported.version;
}

} // namespace

bool depends_on(const change_step& later, const change_step& earlier) {
  if (later.cluster != earlier.cluster)
    return false;
  if (outdates_host(later, earlier) || imports_version_again(later, earlier))
    return true;
  if (later.kind != earlier.kind || later.name != earlier.name) {
    // A rule must not come back with a name that its host has given up.
    if (later.kind == to_string(object_kind::host) && !later.after && earlier.before) {
      const auto group = decode_object<host_group>(*earlier.before);
      const auto provider = decode_object<key_provider>(*earlier.before);
      return std::ranges::count(group.hosts, later.name) != 0 ||
             std::ranges::count(provider.access.hosts, later.name) != 0;
    }
    if (later.kind == to_string(object_kind::host_group) && !later.after && earlier.before)
      return names_group(decode_object<key_provider>(*earlier.before), later.name);
    const bool is_image = earlier.kind == to_string(object_kind::base_image);
    if (earlier.before || !is_image || !later.after)
      return false; // The nodes themselves keep a host group that a provider names.
    const auto provider = decode_object<key_provider>(*later.after);
    const auto approved = decode_object<host_boots>(*later.after);
    return std::ranges::count(provider.access.images, earlier.name) != 0 ||
           std::ranges::count(approved.boots, earlier.name, &accepted_boot::image) != 0;
  }
  if (!later.before || !later.after || !earlier.before || !earlier.after)
    return !later.before || !later.after || later.before != later.after;
  if (later.after->contains("removed"))
    return true; // The removal of a host relies on its quarantine.
  const auto names = differing_members(*earlier.before, *earlier.after);
  return std::ranges::any_of(differing_members(*later.before, *later.after),
                             [&names](const auto& name) { return names.contains(name); });
}

result<protocol::config_writes> plan_undo(const std::vector<change_step>& steps,
                                          const stored_documents& current) {
  auto wanted = current;
  for (auto step = steps.rbegin(); step != steps.rend(); ++step)
    if (const auto kind = object_kind_of(step->kind);
        !kind || !revert(*kind, *step, wanted[{*kind, step->name}]))
      return make_error(errc::revision_conflict,
                        step->kind + "/" + step->name +
                            " has changed since. `custos audit changes` shows how");
  protocol::config_writes out;
  for (auto& [key, document] : wanted) {
    const auto& stored = current.at(key);
    if (document == stored)
      continue;
    if (document && key.first == object_kind::host_boots) {
      cluster::editable<host_boots> boots(*document);
      boots->revision = (stored ? decode_object<host_boots>(*stored).revision : 0) + 1;
      document = boots.document();
    }
    out.push_back({key.first, key.second, document ? json::canonical(*document) : "",
                   protocol::digest_of_document(stored ? json::canonical(*stored) : "")});
  }
  std::ranges::stable_sort(out, {}, position_in_batch);
  return out;
}

} // namespace custos::coordinator
