// The routes that list the numbered changes, undo one, and restore objects.

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/changes/indirect_effects.hpp"
#include "actors/coordinator/changes/journal.hpp"
#include "actors/coordinator/changes/returning_images.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/characters.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/impact/impact_text.hpp"

namespace custos::coordinator {

namespace {

constexpr const char* undo_operation = "custos:Changes.undo";

/// Fails unless the caller may write every object of this kind, whatever the write does.
result<void> check_may_write(const call& c, object_kind kind) {
  using enum object_kind;
  using enum privilege;
  const auto need = [&](privilege one) {
    return require_privilege(c, one, "the call changes " + std::string(to_string(kind)));
  };
  switch (kind) {
  case settings:
    CUSTOS_CHECK(need(manage_trusted_hosts));
    [[fallthrough]];
  case tpm_ca:
  case endorsement_key:
  case denial:
    return need(configure_host_certificates);
  case base_image:
  case software_source:
  case software_ban:
  case software_allowance:
  case software_package:
    return need(configure_host_metadata);
  case key_provider:
  case host_group:
  case key_holder:
  case key_revocation:
    return need(manage_kms_trust);
  case host:
  case host_boots:
  case quarantine:
    return need(manage_trusted_hosts);
  default:
    return make_error(errc::unsupported,
                      "this route does not write " + std::string(to_string(kind)));
  }
}

/// Fails if the change is final, or if the caller lacks a privilege for it.
result<void> check_may_undo(const call& c, const numbered_change& change) {
  if (!change.final.empty())
    return make_error(errc::invalid_argument, "this change cannot be undone: " + change.final);
  for (const auto& kind : change.kinds)
    CUSTOS_CHECK(check_may_write(c, object_kind_of(kind).value_or(object_kind::rekey)));
  if (change.operation == "custos:Hosts.rename") {
    CUSTOS_CHECK(require_privilege(c, privilege::manage_inventory, "the call renames a host"));
    CUSTOS_CHECK(check_may_write(c, object_kind::host));
    CUSTOS_CHECK(check_may_write(c, object_kind::host_group));
  }
  return {};
}

/// Fails if the undo of this change has been undone in turn, so that the change holds again.
result<void> check_stays_undone(const std::vector<numbered_change>& all,
                                const numbered_change& change) {
  bool holds = true;
  auto last = change.number;
  for (const auto& one : all)
    if (one.number == last && one.undone_by != 0) {
      last = one.undone_by;
      holds = !holds;
    }
  if (!holds)
    return {};
  return make_error(errc::invalid_argument,
                    "change " + std::to_string(last) + " has made it again, so undo that one");
}

result<change_journal> journal_in(const rooms& in) {
  if (auto journal = change_journal::of(in))
    return *std::move(journal);
  return make_error(errc::unavailable, "this coordinator is not active. Repeat the command");
}

struct chosen_change {
  numbered_change about;
  std::vector<change_step> steps;
  bool is_undone = false; ///< Nothing is left to do.
};

/// Fails if a later change that still holds depends on the chosen one.
result<void> check_no_dependents(const change_journal& journal,
                                 const std::vector<numbered_change>& all,
                                 const chosen_change& chosen) {
  std::set<std::uint64_t> reversed;
  for (auto later = all.rbegin(); later->number != chosen.about.number; ++later) {
    if (reversed.contains(later->number))
      continue;
    if (later->undoes > chosen.about.number) {
      reversed.insert(later->undoes);
      continue;
    }
    CUSTOS_TRY(const auto steps, journal.steps_of(later->number));
    for (const auto& step : steps)
      if (std::ranges::any_of(chosen.steps, std::bind_front(depends_on, std::cref(step))))
        return make_error(
            errc::revision_conflict,
            "change " + std::to_string(later->number) + " (" + later->summary + ") depends on it" +
                (later->final.empty() ? ". Undo that one first" : ", and cannot be undone"));
  }
  return {};
}

result<chosen_change> choose_change(const rooms& in, const call& c) {
  CUSTOS_TRY(const auto journal, journal_in(in));
  CUSTOS_TRY(const auto all, journal.list(in.now()));
  const auto found = std::ranges::find(
      all, text::number_of<std::uint64_t>(c.at("number")).value_or(0), &numbered_change::number);
  if (found == all.end())
    return field_error(errc::not_found, "number",
                       "no change of the last " + std::to_string(undo_days) +
                           " days has this number. `custos undo` lists them");
  chosen_change out{*found, {}};
  CUSTOS_TRY(out.steps, journal.steps_of(found->number));
  if (c.run && c.runs_again())
    return out;
  CUSTOS_CHECK(check_may_undo(c, *found));
  out.is_undone = found->undone_by != 0;
  CUSTOS_CHECK(out.is_undone ? check_stays_undone(all, *found)
                             : check_no_dependents(journal, all, out));
  return out;
}

auto steps_by_cluster(const chosen_change& chosen) {
  std::map<std::string, std::vector<change_step>> out;
  if (chosen.about.operation != "custos:Hosts.rename")
    for (const auto& step : chosen.steps)
      out[step.cluster].push_back(step);
  return out;
}

/// Returns writes that delete the quarantine of each removed host whose flag the undo clears. The
/// nodes would delete it anyway, but then the journal would lack it, and undoing the undo could not
/// bring it back: the flag of a removed host does not imply a quarantine.
async<protocol::config_writes> ending_quarantines(const cluster_nodes& nodes,
                                                  const std::vector<change_step>& steps,
                                                  const stored_documents& current) {
  protocol::config_writes out;
  for (const auto& step : steps) {
    if (step.kind != to_string(object_kind::host) || !step.before || !step.after ||
        !json::is_true(*step.after, "quarantined") ||
        current.contains({object_kind::quarantine, step.name}))
      continue;
    const auto& binding = current.at({object_kind::host, step.name});
    if (!binding || !json::is_true(*binding, "removed"))
      continue;
    CUSTOS_CO_TRY(const auto stored, co_await nodes.read_document("quarantines", step.name));
    if (stored)
      out.push_back({object_kind::quarantine, step.name, "",
                     protocol::digest_of_document(json::canonical(*stored))});
  }
  co_return out;
}

async<image_writes> reversing_writes(const cluster_nodes& nodes, const numbered_change& about,
                                     const std::vector<change_step>& steps) {
  if (!about.data_keys.empty()) {
    CUSTOS_CO_TRY(const auto held, co_await data_keys_of(nodes));
    if (std::ranges::any_of(about.data_keys,
                            [&held](const auto& id) { return std::ranges::count(held, id) == 0; }))
      co_return make_error(
          errc::revision_conflict,
          "a data key has been dropped since the provider was deleted. Use `custos "
          "backup restore-object`");
  }
  stored_documents current;
  for (const auto& step : steps) {
    CUSTOS_CO_TRY(auto stored, co_await nodes.read_document(step.kind, step.name));
    current.emplace(std::pair(object_kind_of(step.kind).value(), step.name), std::move(stored));
  }
  CUSTOS_CO_TRY(auto writes, plan_undo(steps, current));
  // Nodes clear a host's flag when its quarantine ends, but a removed host had the flag before.
  for (const auto& [key, stored] : current)
    if (key.first == object_kind::quarantine && stored &&
        !current.contains({object_kind::host, key.second})) {
      CUSTOS_CO_TRY(const auto binding, co_await nodes.read_if_there("hosts", key.second));
      if (const auto text = json::canonical(binding);
          cluster::decode_object<host_binding>(binding).removed)
        writes.push_back({object_kind::host, key.second, text, protocol::digest_of_document(text)});
    }
  CUSTOS_CO_TRY(const auto endings, co_await ending_quarantines(nodes, steps, current));
  writes.insert(writes.begin(), endings.begin(), endings.end());
  // A host's later approvals end with its admission, or they would hold again when it returns.
  for (const auto& step : steps)
    if (step.kind == to_string(object_kind::host) && !step.before &&
        !current.contains({object_kind::host_boots, step.name})) {
      CUSTOS_CO_TRY(const auto boots, co_await nodes.read_document("host-boots", step.name));
      if (boots)
        writes.insert(writes.begin(), {object_kind::host_boots, step.name, "",
                                       protocol::digest_of_document(json::canonical(*boots))});
    }
  co_return co_await align_with_other_versions(nodes, std::move(writes));
}

/// The part of an undo that concerns one cluster.
struct planned_reversal {
  cluster_nodes nodes;
  std::vector<change_step> steps;
  image_writes reversal;
};

struct planned_undo {
  std::vector<planned_reversal> clusters;
  change_effect effect;
};

/// Plans and judges all writes of an undo, except those of a rename.
async<planned_undo> plan_whole_undo(const rooms& in, task_ptr run, const chosen_change& chosen) {
  planned_undo out;
  if (chosen.about.caution)
    out.effect = {{*chosen.about.caution}, true};
  for (const auto& [cluster, steps] : steps_by_cluster(chosen)) {
    CUSTOS_CO_TRY(auto nodes, in.authorities.nodes_of(cluster));
    nodes.work_for(run);
    CUSTOS_CO_TRY(auto reversal, co_await reversing_writes(nodes, chosen.about, steps));
    CUSTOS_CO_TRY(const auto effect, co_await effect_of_writes(nodes, reversal.writes));
    out.effect.sentences.append_range(reversal.warnings);
    out.effect.sentences.append_range(effect.sentences);
    out.effect.needs_consent |= effect.needs_consent;
    out.clusters.push_back({std::move(nodes), steps, std::move(reversal)});
  }
  co_return out;
}

async<reply> preview_undo(const rooms& in, const call& c) {
  CUSTOS_CO_TRY(const auto chosen, choose_change(in, c));
  auto out = protocol::encode(chosen.about);
  out["effect"].emplace_array();
  if (chosen.is_undone)
    co_return out;
  // The guard judges for a task, which here only reads.
  const auto trial = std::make_shared<task_run>("preview", false, nullptr, true);
  trial->change().operation = undo_operation;
  CUSTOS_CO_TRY(const auto planned, co_await plan_whole_undo(in, trial, chosen));
  out["effect"] = boost::json::value_from(planned.effect.sentences);
  co_return out;
}

/// Warns of the hosts whose approvals end, because a prediction covers only the running boots.
void warn_of_ended_approvals(const cluster_nodes& nodes, const std::vector<change_step>& steps) {
  protocol::host_sample hosts;
  for (const auto& step : steps) {
    if (step.kind != to_string(object_kind::host_boots) || !step.after)
      continue;
    const auto was_added = [&step](const boost::json::value& boot) {
      return !step.before || std::ranges::count(json::array_of(*step.before, "boots"), boot) == 0;
    };
    if (std::ranges::any_of(json::array_of(*step.after, "boots"), was_added))
      hosts.add(step.name);
  }
  if (hosts.count > 0)
    add_warning(nodes, "this ends an approval for " + protocol::counted_hosts(hosts) +
                           ". Run `custos-host check-boot` there before the next reboot.");
}

async<> undo_in_cluster(const rooms& in, const planned_reversal& planned) {
  const auto& [nodes, steps, reversal] = planned;
  const auto& writes = reversal.writes;
  // The nodes predict the effect of a few hundred writes at a time.
  constexpr std::ptrdiff_t writes_at_once = 256;
  for (auto first = writes.begin(); first != writes.end();) {
    const auto last = std::ranges::next(first, writes_at_once, writes.end());
    protocol::config_writes some(std::exchange(first, last), last);
    CUSTOS_CO_CHECK(co_await nodes.write_all(std::move(some)));
  }
  for (const auto& warning : reversal.warnings)
    add_warning(nodes, warning);
  warn_of_ended_approvals(nodes, steps);
  co_await await_followers(in, nodes.all());
  co_return result<void>();
}

/// Adds the members that the step has written, as they were before, unless an earlier step has
/// written them too. One that did not exist is null.
void recall_members(const change_step& step, object_kind kind, host_rules& to) {
  auto rule = std::ranges::find_if(
      to, [&](const host_rule& one) { return one.kind == kind && one.name == step.name; });
  if (rule == to.end())
    rule = to.insert(to.end(), {kind, step.name, {}});
  if (step.before)
    rule->document.insert(step.before->begin(), step.before->end());
  if (step.after)
    for (const auto& member : *step.after)
      rule->document.emplace(member.key(), nullptr);
}

/// Returns, by cluster, how the members of rules were before their first write since this change
/// began.
result<std::map<std::string, host_rules>> rules_before(const rooms& in, std::uint64_t number) {
  CUSTOS_TRY(const auto journal, journal_in(in));
  CUSTOS_TRY(const auto all, journal.list(in.now()));
  std::map<std::string, host_rules> out;
  for (const auto& change : all) {
    if (change.number < number)
      continue;
    CUSTOS_TRY(const auto steps, journal.steps_of(change.number));
    for (const auto& step : steps)
      if (const auto kind = object_kind_of(step.kind);
          kind == object_kind::host_group || kind == object_kind::key_provider)
        recall_members(step, *kind, out[step.cluster]);
  }
  return out;
}

/// The object of a rename is "CLUSTER/FROM/TO".
async<> undo_rename(const rooms& in, call& c, const numbered_change& about) {
  CUSTOS_CO_TRY(auto earlier, rules_before(in, about.number));
  auto object = about.object;
  c.path["member"] = object.substr(object.rfind('/') + 1);
  object.resize(object.rfind('/'));
  c.path["cluster"] = object.substr(0, object.find('/'));
  const auto former = object.substr(object.find('/') + 1);
  CUSTOS_CO_CHECK(co_await rename_member(in, c, former, &earlier));
  co_return result<void>();
}

/// A wrong number is easily typed, so a question about an undo says what it reverses.
result<void> naming_change(result<void> outcome, const numbered_change& about) {
  if (!outcome && outcome.failure().check == protocol::unconfirmed_check)
    outcome.failure().message.insert(
        0, "This would reverse change " + std::to_string(about.number) + ", which " +
               (about.description.empty() ? about.summary : about.description) + ".\n");
  return outcome;
}

async<reply> undo_change(const rooms& in, call& c, const chosen_change& chosen) {
  if (chosen.is_undone)
    co_return protocol::encode(chosen.about);
  auto& change = c.run->change();
  change.continues = 0;
  if (chosen.about.operation == "custos:Hosts.rename") {
    CUSTOS_CO_CHECK(naming_change(co_await undo_rename(in, c, chosen.about), chosen.about));
  } else {
    CUSTOS_CO_TRY(const auto planned, co_await plan_whole_undo(in, c.run, chosen));
    CUSTOS_CO_CHECK(naming_change(settle_consent(c.run, planned.effect), chosen.about));
    for (const auto& one : planned.clusters)
      CUSTOS_CO_CHECK(co_await undo_in_cluster(in, one));
    if (chosen.about.caution)
      change.remarks.warnings.push_back(*chosen.about.caution);
  }
  CUSTOS_CO_TRY(auto journal, journal_in(in));
  CUSTOS_CO_CHECK(journal.mark_undone(chosen.about.number, change.number));
  auto undone = chosen.about;
  undone.undone_by = change.number;
  co_return protocol::encode(undone);
}

async<> restore_objects(call& c, const protocol::config_writes& writes) {
  CUSTOS_CO_TRY(const auto aligned, co_await align_with_other_versions(c.nodes, writes));
  CUSTOS_CO_CHECK(co_await c.nodes.write_all(aligned.writes));
  for (const auto& warning : aligned.warnings)
    add_warning(c.nodes, warning);
  co_return result<void>();
}

async<reply> list_changes(const rooms& in, const call& c) {
  constexpr std::size_t listed_changes_max = 200;
  CUSTOS_CO_TRY(const auto journal, journal_in(in));
  CUSTOS_CO_TRY(const auto all, journal.list(in.now()));
  boost::json::array out;
  for (auto one = all.rbegin(); one != all.rend() && out.size() < listed_changes_max; ++one)
    if (one->user == c.principal || c.may.has(privilege::read_audit))
      out.emplace_back(protocol::encode(*one)).get_object()["may_undo"] =
          one->undone_by == 0 && check_may_undo(c, *one).ok();
  co_return out;
}

} // namespace

void add_undo_operations(operations& to, const rooms& in) {
  const std::string changes = "/custos/v1/changes";
  to.consult({"GET", changes, "", any_caller,
              "Lists the newest numbered changes; those of other people need Custos.ReadAudit"},
             [&in](call& c) { return list_changes(in, c); });
  to.consult({"GET", changes + "/{number}/undo", "", privilege::read_inventory,
              "The effect that reversing a change would have"},
             [&in](call& c) { return preview_undo(in, c); });
  to.change(
      {"POST", changes + "/{number}/undo", undo_operation, privilege::read_inventory,
       "Reverses a change; needs the privileges that write its objects", 200, false},
      [&in](call& c) { return choose_change(in, c); },
      [&in](call& c, const chosen_change& chosen) { return undo_change(in, c, chosen); });
  // A stored provider holds sealed secrets, so this is for those who may also take a backup.
  to.change_secretly(
      {"POST", "/custos/v1/trust-authority-clusters/{cluster}/restored-objects",
       "custos:Configuration.restore", privilege::back_up,
       "Writes objects from a backup, given as a node's batch"},
      [](call& c) -> result<protocol::config_writes> {
        CUSTOS_TRY(auto writes, protocol::decode_batch(c.request.body));
        for (const auto& one : writes)
          CUSTOS_CHECK(check_may_write(c, one.kind));
        return writes;
      },
      restore_objects);
}

} // namespace custos::coordinator
