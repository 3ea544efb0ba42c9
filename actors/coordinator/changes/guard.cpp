#include "actors/coordinator/changes/guard.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/changes/image_boots.hpp"
#include "actors/coordinator/changes/journal.hpp"
#include "actors/coordinator/changes/returned_access.hpp"
#include "actors/coordinator/impact/prediction.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/image_coverage.hpp"
#include "messages/protocol/impact/impact_text.hpp"

namespace custos::coordinator {

namespace {

/// A change with all that the guard knows of it beforehand.
struct guarded_change {
  protocol::config_writes writes;
  stored_documents before;
  std::vector<change_step> consequences; ///< The nodes make these by themselves.
  std::string final;
};

maybe_document document_in(const protocol::config_write& write) {
  return json::parsed_object(write.document, node_answer_bytes_max);
}

/// These operations also change the inventory or the host itself.
std::string why_operation_is_final(const task_ptr& run) {
  const auto operation = run ? run->change().operation : "";
  if (operation == "custos:Members.delete")
    return "a removed host must join again, after `custos host quarantine NAME off`";
  return operation == "custos:Hosts.replaceTpm" ? "only `custos host replace-tpm` binds another TPM"
                                                : "";
}

async<> read_before(const cluster_nodes& nodes, guarded_change& change) {
  for (const auto& one : change.writes) {
    CUSTOS_CO_TRY(auto stored,
                  co_await nodes.read_document(std::string(to_string(one.kind)), one.name));
    if (change.final.empty())
      change.final = why_final(one.kind, stored, document_in(one));
    if (one.kind == object_kind::base_image && stored && one.document.empty()) {
      CUSTOS_CO_TRY(auto lost, co_await approvals_lost_with(nodes, one.name));
      std::ranges::move(lost, std::back_inserter(change.consequences));
    }
    change.before.emplace(std::pair(one.kind, one.name), std::move(stored));
  }
  co_return result<void>();
}

/// Returns false also if the nodes are going to refuse the change, because they explain that
/// better.
bool needs_prediction(const guarded_change& change, bool is_attended) {
  bool out = false;
  for (const auto& one : change.writes) {
    const auto& before = change.before.at({one.kind, one.name});
    if (before && one.expected == "")
      return false;
    const auto after = document_in(one);
    out = out || (may_affect_hosts(one.kind, before, after) &&
                  (is_attended || !only_admits(one.kind, before, after)));
  }
  return out;
}

/// Returns whether the task may go on. VMware's clients know no header for consent, so vCenter's
/// operations need it only from a caller who asks to be guarded.
bool has_consent(const task_ptr& run) {
  if (!run)
    return false;
  const auto& change = run->change();
  return change.consent == "yes" ||
         (change.consent.empty() && !change.operation.starts_with("custos:"));
}

/// Fails with the effect as its message, unless the task has consent.
result<void> check_consent(const cluster_nodes& nodes, std::vector<std::string> effect) {
  if (has_consent(nodes.task()))
    return {};
  if (nodes.task() && nodes.task()->change().consent.empty())
    effect.emplace_back("To confirm this, send the header Custos-Confirm: yes.");
  for (auto& line : effect)
    if (!line.ends_with('.') && !line.ends_with('?'))
      line += '.';
  auto refusal = make_error(errc::invalid_argument, text::joined(effect, "\n"));
  refusal.check = protocol::unconfirmed_check;
  return refusal;
}

/// Returns what an enforced image does not check, or an empty text if there is no such thing.
std::string gap_of_image(const maybe_document& document) {
  if (!document)
    return "";
  const auto image = cluster::decode_object<base_image>(*document);
  const auto covered = protocol::coverage_of_image(image);
  return !image.audit_only && covered.has("no") ? protocol::gap_in_words(covered) : "";
}

/// Fails if an unconfirmed change lets hosts boot any kernel, arguments or initrd.
async<> check_coverage(const cluster_nodes& nodes, const guarded_change& change) {
  for (const auto& one : change.writes) {
    const auto gap = one.kind == object_kind::base_image ? gap_of_image(document_in(one)) : "";
    if (gap.empty() || gap == gap_of_image(change.before.at({one.kind, one.name})))
      continue;
    std::vector<std::string> effect(1, "The image " + one.name + " ");
    effect.front().append(gap).append(", so a host would get keys with any");
    CUSTOS_CO_CHECK(check_consent(nodes, std::move(effect)));
  }
  co_return result<void>();
}

/// Fails if an unconfirmed change gives access back.
async<> check_returned_access(const cluster_nodes& nodes, const guarded_change& change) {
  for (const auto& one : change.writes) {
    std::vector<std::string> effect(
        1, returned_access(nodes.task()->change().operation, one.kind, one.name,
                           change.before.at({one.kind, one.name}), document_in(one)));
    if (!effect.front().empty())
      co_return check_consent(nodes, std::move(effect));
  }
  co_return result<void>();
}

async<protocol::change_remarks> judge_change(const cluster_nodes& nodes,
                                             const guarded_change& change) {
  auto writes = change.writes;
  std::erase_if(writes, [&change](const auto& one) {
    return one.document.empty() && !change.before.at({one.kind, one.name});
  });
  const auto proposal = proposal_of(writes);
  auto predicted = co_await predict(nodes, proposal);
  if (!predicted && predicted.failure().field.starts_with("/changes/"))
    co_return protocol::change_remarks(); // The write itself fails for the same reason.
  auto impact = predicted ? *predicted : protocol::change_impact();
  if (!predicted)
    impact.unknown.push_back(predicted.failure().message);
  const bool must_affect_nobody = !nodes.task() || nodes.task()->change().consent == "no";
  const bool is_doubtful =
      !impact.unknown.empty() ||
      (must_affect_nobody &&
       impact.image_users.count + impact.accepted.count + impact.gaining.count > 0);
  const auto describe = [&](const char* modal) {
    auto out = protocol::describe_impact(impact, proposal, modal);
    if (impact.harms_hosts() && !change.final.empty())
      out.warnings.push_back("This cannot be undone: " + change.final + ".");
    return out;
  };
  if (impact.harms_hosts() || is_doubtful) {
    auto question = describe("would");
    if (impact.image_users.count > 0 && impact.refused.count == 0)
      question.notes.push_back(protocol::counted_hosts(impact.image_users) +
                               " last ran this image.");
    std::ranges::move(question.notes, std::back_inserter(question.warnings));
    CUSTOS_CO_CHECK(check_consent(nodes, question.warnings));
  }
  co_return describe("will");
}

async<> record_change(const cluster_nodes& nodes, change_journal journal, guarded_change change) {
  auto steps = std::move(change.consequences);
  numbered_change about;
  for (const auto& [key, before] : change.before) {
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

async<> run_guarded(const cluster_nodes& nodes, protocol::config_writes writes, bool is_predictable,
                    const guarded_action& act) {
  const auto journal = change_journal::of(nodes.calls().ports());
  const auto& run = nodes.task();
  // An emergency command that calls the nodes without a coordinator is never held up.
  if (const auto& ports = nodes.calls().ports(); ports.group == nullptr && (run || !ports.tasks))
    co_return co_await act();
  guarded_change change{std::move(writes), {}, {}, why_operation_is_final(run)};
  CUSTOS_CO_CHECK(co_await read_before(nodes, change));
  const bool is_undo = run && run->change().operation == "custos:Changes.undo";
  const bool is_judged = is_predictable && (is_undo || needs_prediction(change, run != nullptr));
  if (run && run->change().consent != "no") {
    CUSTOS_CO_CHECK(co_await check_coverage(nodes, change));
  }
  protocol::change_remarks remarks;
  if (is_judged) {
    CUSTOS_CO_TRY(remarks, co_await judge_change(nodes, change));
  }
  if (run && run->change().consent != "no") {
    CUSTOS_CO_CHECK(co_await check_returned_access(nodes, change));
  }
  CUSTOS_CO_CHECK(co_await act());
  if (run) {
    run->change().remarks.is_final |= !change.final.empty();
    std::ranges::move(remarks.warnings, std::back_inserter(run->change().remarks.warnings));
    std::ranges::move(remarks.notes, std::back_inserter(run->change().remarks.notes));
  }
  // Joins are left out, because a large fleet would push all other changes out of the journal.
  if (journal && (run || is_judged))
    if (const auto recorded = co_await record_change(nodes, *journal, change); !recorded)
      add_warning(nodes,
                  "the change was made, but cannot be undone: " + recorded.failure().message);
  for (const auto& one : change.writes) {
    const auto& before = change.before.at({one.kind, one.name});
    const auto after = document_in(one);
    if (one.kind == object_kind::base_image && before && after && before->contains("updates") &&
        json::value_of(*after, "updates").is_null())
      co_await withdraw_announcements(nodes, one.name);
  }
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
  CUSTOS_CO_CHECK(check_consent(nodes, std::vector<std::string>(1, warning)));
  add_warning(nodes, std::move(warning));
  co_return result<void>();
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
