#include "actors/coordinator/changes/guard.hpp"

#include "actors/coordinator/changes/image_boots.hpp"
#include "actors/coordinator/changes/journal.hpp"
#include "actors/coordinator/images/unchecked_images.hpp"
#include "actors/coordinator/impact/change_preview.hpp"
#include "actors/coordinator/impact/prediction.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/impact/impact_text.hpp"

#include <algorithm>
#include <map>

namespace custos::coordinator {

namespace {

/// A change with all that the guard knows of it beforehand.
struct guarded_change {
  protocol::config_writes writes;
  object_changes objects;
  std::vector<change_step> consequences; ///< The nodes make these by themselves.
  std::string final;
};

/// What the guard finds of a change.
struct judged_change {
  change_effect question;
  protocol::change_remarks remarks; ///< These are reported once the change is made.
  bool is_predicted = false;
  std::optional<error> refusal; ///< The nodes are going to refuse the change for this reason.
};

/// Returns the document as the nodes will store it, if this release can read it.
maybe_document document_in(const protocol::config_write& write) {
  if (write.document.empty())
    return std::nullopt;
  const auto object = cluster::read_object(write.kind, write.name, write.document);
  return json::parsed_object(object ? cluster::write_object(*object) : write.document,
                             node_answer_bytes_max);
}

bool removes_host(const task_ptr& run) {
  return run && run->change().operation == "custos:Members.delete";
}

/// These operations also change the inventory or the host itself.
std::string why_operation_is_final(const task_ptr& run) {
  if (removes_host(run))
    return "a removed host must join again, after `custos host quarantine NAME off`";
  return run && run->change().operation == "custos:Hosts.replaceTpm"
             ? "only `custos host replace-tpm` binds another TPM"
             : "";
}

async<guarded_change> read_guarded_change(const cluster_nodes& nodes, const task_ptr& run,
                                          protocol::config_writes writes) {
  guarded_change out{std::move(writes), {}, {}, why_operation_is_final(run)};
  CUSTOS_CO_TRY(out.objects, co_await read_changes(nodes, out.writes));
  for (const auto& one : out.objects)
    if (out.final.empty() && one.before != one.after)
      out.final = why_final(one.kind, one.before, one.after);
  co_return out;
}

const object_change& object_of_write(const guarded_change& change,
                                     const protocol::config_write& write) {
  return *std::ranges::find_if(change.objects, [&write](const object_change& one) {
    return one.kind == write.kind && one.name == write.name;
  });
}

/// Returns whether the change creates an object that exists, which the nodes refuse.
bool creates_stored_object(const guarded_change& change) {
  return std::ranges::any_of(change.writes, [&change](const auto& one) {
    return one.expected == "" && object_of_write(change, one).before;
  });
}

bool needs_prediction(const guarded_change& change, const task_ptr& run) {
  const bool is_undo = run && run->change().operation == "custos:Changes.undo";
  return std::ranges::any_of(change.objects, [&](const object_change& one) {
    return (is_undo && one.before != one.after) ||
           (may_affect_hosts(one.kind, one.before, one.after) &&
            (run || !only_admits(one.kind, one.before, one.after)));
  });
}

/// Adds the nodes' prediction, unless they find the change invalid.
later<void> add_prediction(const cluster_nodes& nodes, const task_ptr& run,
                           const guarded_change& change, judged_change& to) {
  auto writes = change.writes;
  std::erase_if(writes, [&change](const auto& one) {
    return one.document.empty() && !object_of_write(change, one).before;
  });
  const auto proposal = proposal_of(writes);
  auto predicted = co_await predict(nodes, proposal);
  if (constexpr std::string_view prefix = "/changes/";
      !predicted && predicted.failure().field.starts_with(prefix)) {
    to.refusal = std::move(predicted).failure();
    to.refusal->field.erase(0, to.refusal->field.find('/', prefix.size()));
    co_return;
  }
  auto impact = predicted ? *predicted : protocol::change_impact();
  if (!predicted)
    impact.unknown.push_back(predicted.failure().message);
  const bool must_affect_nobody = !run || run->change().consent == "no";
  const bool may_affect_somebody =
      impact.harms_hosts() || !impact.unknown.empty() ||
      impact.image_users.count + impact.accepted.count + impact.gaining.count > 0;
  to.question.needs_consent |=
      must_affect_nobody ? may_affect_somebody : costs_keys(change.objects, impact);
  const auto describe = [&](const char* modal) {
    auto out = protocol::describe_impact(impact, proposal, modal);
    if ((impact.harms_hosts() || removes_host(run)) && !change.final.empty())
      out.warnings.push_back("This cannot be undone: " + change.final + ".");
    return out;
  };
  auto asked = describe("would");
  if (impact.image_users.count > 0 && impact.refused.count == 0)
    asked.notes.push_back(protocol::counted_hosts(impact.image_users) + " last ran this image.");
  to.question.sentences.append_range(asked.warnings);
  to.question.sentences.append_range(asked.notes);
  const auto made = describe("will");
  to.remarks.warnings.append_range(made.warnings);
  to.remarks.notes.append_range(made.notes);
}

/// Work without a task lifts only what a host's own token or TPM entitles it to, as in a join.
later<judged_change> judge_change(const cluster_nodes& nodes, const task_ptr& run,
                                  const guarded_change& change) {
  judged_change out;
  if (creates_stored_object(change))
    co_return out;
  auto& sentences = out.question.sentences;
  if (run)
    sentences = effects_needing_consent(change.objects);
  // One edit of a provider can lift more than its author had in mind, so --json shows this too.
  const bool edits_provider = std::ranges::any_of(change.objects, [](const object_change& one) {
    return one.kind == object_kind::key_provider && one.after;
  });
  (edits_provider ? out.remarks.warnings : out.remarks.notes) = sentences;
  if (removes_host(run))
    sentences.push_back("This removes " +
                        run->change().object.substr(run->change().object.find('/') + 1) +
                        " and puts it in quarantine, so it gets no more keys.");
  out.question.needs_consent = !sentences.empty();
  out.is_predicted = needs_prediction(change, run);
  if (out.is_predicted)
    co_await add_prediction(nodes, run, change, out);
  if (out.question.needs_consent && !out.refusal)
    if (auto possible = co_await check_deletions(nodes, change.objects); !possible)
      out.refusal = std::move(possible).failure();
  co_return out;
}

async<> record_change(const cluster_nodes& nodes, change_journal journal, guarded_change change) {
  auto steps = std::move(change.consequences);
  numbered_change about;
  stored_documents written;
  for (const auto& one : change.writes)
    written.emplace(std::pair(one.kind, one.name), object_of_write(change, one).before);
  for (const auto& [key, before] : written) {
    CUSTOS_CO_TRY(const auto after,
                  co_await nodes.read_document(std::string(to_string(key.first)), key.second));
    if (after == before)
      continue;
    steps.push_back(step_of(key.first, key.second, before, after));
    if (key.first == object_kind::token_key) // It is final, so its sealed key need not be kept.
      for (auto* const side : {&steps.back().before, &steps.back().after})
        if (*side)
          side->emplace();
    if (key.first == object_kind::key_provider && !after) {
      CUSTOS_CO_TRY(about.data_keys, co_await data_keys_of(nodes));
    }
  }
  if (steps.empty())
    co_return result<void>();
  for (auto& step : steps)
    step.cluster = nodes.all().front().cluster;
  task_change unattended;
  unattended.user = "coordinator";
  auto& of_task = nodes.task() ? nodes.task()->change() : unattended;
  about.number = of_task.number != 0 ? of_task.number : of_task.continues;
  about.at = nodes.calls().ports().now();
  std::tie(about.user, about.operation, about.object, about.final) =
      std::tie(of_task.user, of_task.operation, of_task.object, change.final);
  if (nodes.task() && of_task.number == 0)
    about.tasks.push_back(nodes.task()->id());
  CUSTOS_CO_TRY(of_task.number, journal.add(about, steps));
  co_return result<void>();
}

/// Returns false for the tasks of a coordinator that has no group, and so no journal.
bool is_guarded(const cluster_nodes& nodes) {
  const auto& ports = nodes.calls().ports();
  return ports.group != nullptr || !ports.tasks || !nodes.task();
}

async<> run_guarded(const cluster_nodes& nodes, protocol::config_writes writes, bool is_predictable,
                    const guarded_action& act) {
  const auto journal = change_journal::of(nodes.calls().ports());
  const auto& run = nodes.task();
  if (!is_guarded(nodes))
    co_return co_await act();
  CUSTOS_CO_TRY(auto change, co_await read_guarded_change(nodes, run, std::move(writes)));
  for (const auto& one : change.objects)
    if (one.kind == object_kind::base_image && one.before && !one.after) {
      CUSTOS_CO_TRY(auto lost, co_await approvals_lost_with(nodes, one.name));
      std::ranges::move(lost, std::back_inserter(change.consequences));
    }
  for (const auto& one : change.objects)
    if (run && one.kind == object_kind::base_image)
      CUSTOS_CO_CHECK(check_image_coverage(run->change(), one.name, one.before, one.after));
  judged_change judged;
  if (is_predictable)
    judged = co_await judge_change(nodes, run, change);
  // Nobody is asked to agree to a change that the nodes refuse.
  if (judged.question.needs_consent)
    if (const auto agreed = check_consent(run, judged.question.sentences); !agreed)
      co_return judged.refusal.value_or(agreed.failure());
  auto& remarks = judged.remarks;
  CUSTOS_CO_CHECK(co_await act());
  if (run) {
    run->change().remarks.is_final |= !change.final.empty();
    std::ranges::move(remarks.warnings, std::back_inserter(run->change().remarks.warnings));
    std::ranges::move(remarks.notes, std::back_inserter(run->change().remarks.notes));
  }
  // Joins are left out, because a large fleet would push all other changes out of the journal.
  if (journal && (run || judged.is_predicted))
    if (const auto recorded = co_await record_change(nodes, *journal, change); !recorded)
      add_warning(nodes,
                  "the change was made, but cannot be undone: " + recorded.failure().message);
  for (const auto& one : change.objects)
    if (one.kind == object_kind::base_image && one.before && one.after &&
        one.before->contains("updates") && json::value_of(*one.after, "updates").is_null())
      co_await withdraw_announcements(nodes, one.name);
  co_return result<void>();
}

} // namespace

async<> pass_guard(const cluster_nodes& nodes, protocol::config_writes writes,
                   const guarded_action& act) {
  return run_guarded(nodes, std::move(writes), true, act);
}

async<> pass_guard_with_approval(const cluster_nodes& nodes, std::string host,
                                 const guarded_action& act) {
  return run_guarded(nodes, {{object_kind::host_boots, std::move(host)}}, false, act);
}

async<> require_consent(const cluster_nodes& nodes, std::string warning) {
  CUSTOS_CO_CHECK(check_consent(nodes.task(), std::vector<std::string>(1, warning)));
  add_warning(nodes, std::move(warning));
  co_return result<void>();
}

async<object_changes> read_changes(const cluster_nodes& nodes,
                                   const protocol::config_writes& writes) {
  object_changes out;
  std::map<std::pair<object_kind, std::string>, std::size_t> positions;
  for (const auto& one : writes) {
    const auto [position, is_first] = positions.emplace(std::pair(one.kind, one.name), out.size());
    if (is_first) {
      CUSTOS_CO_TRY(auto stored,
                    co_await nodes.read_document(std::string(to_string(one.kind)), one.name));
      out.push_back({one.kind, one.name, std::move(stored), {}});
    }
    out[position->second].after = document_in(one);
  }
  // A quarantine outlasts the binding of its host.
  for (const auto& [key, position] : positions)
    if (key.first == object_kind::host && out[position].before && !out[position].after &&
        json::is_true(*out[position].before, "quarantined") &&
        !positions.contains({object_kind::quarantine, key.second})) {
      CUSTOS_CO_TRY(const auto stored, co_await nodes.read_document("quarantines", key.second));
      out.push_back({object_kind::quarantine, key.second, stored, stored});
    }
  co_return out;
}

async<change_effect> effect_of_writes(const cluster_nodes& nodes, protocol::config_writes writes) {
  if (!is_guarded(nodes) || writes.empty())
    co_return change_effect();
  // These reads are no steps of the task, which would repeat their answers after a restart.
  auto reader = nodes;
  reader.work_for(nullptr);
  CUSTOS_CO_TRY(const auto change,
                co_await read_guarded_change(reader, nodes.task(), std::move(writes)));
  auto judged = co_await judge_change(reader, nodes.task(), change);
  if (judged.refusal && judged.question.needs_consent)
    co_return *std::move(judged.refusal);
  co_return std::move(judged.question);
}

void add_warning(const cluster_nodes& nodes, std::string warning) {
  if (nodes.task())
    nodes.task()->change().remarks.warnings.push_back(std::move(warning));
}

async<std::vector<std::string>> data_keys_of(const cluster_nodes& nodes) {
  http::call get("GET", "/cluster/v1/status");
  CUSTOS_CO_TRY(const auto status, co_await nodes.ask_object(std::move(get)));
  co_return protocol::decode<protocol::cluster_report>(status).data_keys;
}

} // namespace custos::coordinator
