#include "actors/coordinator/fan_out/member_calls.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/fan_out/linearizable_status.hpp"
#include "actors/coordinator/tasks/task_step.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/checks.hpp"

#include <algorithm>
#include <atomic>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

constexpr std::string_view operation_header = "Custos-Operation-Id";

bool has_operation_id(const http::call& call) {
  return std::any_of(call.headers.begin(), call.headers.end(),
                     [](const auto& h) { return h.name == operation_header; });
}

constexpr std::string_view guarded_header = "Custos-Guarded";

bool evades_guard(const http::call& call) {
  return call.method != "GET" &&
         (call.url.starts_with("/config/") || call.url.starts_with("/attestation/v1/hosts/")) &&
         std::ranges::find(call.headers, guarded_header, &http::header::name) == call.headers.end();
}

target_outcomes nobody_asked(const std::vector<member>& members, const std::string& why) {
  target_outcomes out;
  for (const auto& m : members)
    out.push_back({m.id, false, 0, "", why});
  return out;
}

constexpr std::chrono::seconds restore_probe_timeout{1};

bool is_behind(const target_outcome& o) {
  return o.status == 503 &&
         failure_of(target_outcomes(1, o)).value_or(error()).check == checks::cluster_behind;
}

/// Returns whether the node's whole cluster lacks the revision `seen`, as it does after a restore.
later<bool> has_gone_back(const coordinator_ports& ports, member node, std::uint64_t seen) {
  fan_out_order order;
  order.to.push_back(std::move(node));
  order.call = std::make_shared<const http::call>(linearizable_status());
  order.patience = restore_probe_timeout;
  order.settled = [](const target_outcome&) {};
  const auto outcomes = co_await call_members(ports, std::move(order));
  const auto status = outcomes.empty() ? std::nullopt : answered_object(outcomes.front());
  co_return status&& std::cmp_less(json::number_of(*status, "revision"), seen);
}

} // namespace

const target_outcome& decisive(const target_outcomes& called) {
  const auto said = std::find_if(called.rbegin(), called.rend(),
                                 [](const target_outcome& o) { return o.status != 0; });
  return said == called.rend() ? called.back() : *said;
}

http::call as_guarded(http::call call) {
  call.headers.push_back({std::string(guarded_header), "true"});
  return call;
}

void name_operation(const task_ptr& run, http::call& call) {
  call.headers.push_back(
      {std::string(operation_header), new_id(run, call.method + " " + call.url)});
}

std::uint64_t member_calls::seen_revision(const std::string& cluster) const {
  const std::lock_guard guard(mutex_);
  const auto found = revisions_.find(cluster);
  return found == revisions_.end() ? 0 : found->second;
}

void member_calls::forget_revision(const std::string& cluster) const {
  const std::lock_guard guard(mutex_);
  revisions_.erase(cluster);
}

void member_calls::saw_revision(const std::string& cluster, const target_outcomes& outcomes) const {
  for (const auto& o : outcomes) {
    const auto answer = answered_object(o);
    const auto* const revision = answer ? answer->if_contains("revision") : nullptr;
    if (revision == nullptr || !revision->is_int64() || revision->get_int64() < 0)
      continue;
    const std::lock_guard guard(mutex_);
    auto& seen = revisions_[cluster];
    seen = std::max(seen, static_cast<std::uint64_t>(revision->get_int64()));
  }
}

std::function<void()> member_calls::progress_of(const task_ptr& run) const {
  if (!run || !ports_.tasks)
    return [] {};
  return [this, run, told = std::make_shared<std::atomic<std::int64_t>>(ports_.now())] {
    const auto now = ports_.now();
    if (auto last = told->load(); now <= last || !told->compare_exchange_strong(last, now))
      return;
    if (const auto t = ports_.tasks->find_running(run->id()))
      ports_.events->task_changed(*t);
  };
}

later<target_outcomes> member_calls::ask(task_ptr run, std::vector<member> to, http::call call,
                                         manner how, std::chrono::milliseconds patience,
                                         std::chrono::milliseconds extra_time) const {
  if (evades_guard(call))
    co_return nobody_asked(to, "internal error: the change has not passed the guard");
  const auto cluster = to.empty() ? std::string() : to.front().cluster;
  // A node that is behind what was seen elsewhere catches up first, or says so. Hosts have none.
  const auto seen = seen_revision(cluster);
  auto read_again = seen > 0 && call.method == "GET" ? std::optional(call) : std::nullopt;
  if (seen > 0)
    call.headers.push_back({"Custos-Revision", std::to_string(seen)});
  // Nodes know the coordinator; their audit log is to say who asked it.
  if (run && ports_.tasks && !run->reads() && call.method != "GET")
    if (const auto begun = ports_.tasks->find(run->id()))
      for (auto& header : gateway::headers_of({begun->user, begun->id}))
        call.headers.push_back(std::move(header));
  const auto step = std::make_shared<task_step>(run, call);
  auto asked = step->begin(to, how == manner::in_turn);
  if (!asked)
    co_return nobody_asked(to, asked.failure().message);
  if (run && run->cancelled())
    co_return step->end(nobody_asked(*asked, "not asked: the task was cancelled"));
  if (asked->empty() && !to.empty())
    co_return step->end({});
  fan_out_order order;
  order.to = *std::move(asked);
  order.call = std::make_shared<const http::call>(std::move(call));
  order.insists = how == manner::insisting;
  order.patience = patience;
  order.extra_time = extra_time;
  order.run = run;
  order.settled = [this, step, progress = progress_of(run)](const target_outcome& o) {
    if (step->answered(o))
      ports_.actor.resume([step] { step->save(); });
    progress();
  };
  auto outcomes = co_await call_members(ports_, std::move(order));
  if (!run || !run->cancelled()) // else some were not asked
    for (const auto& o : outcomes)
      ports_.events->answered(cluster, o, ports_.now());
  bool was_restored = false;
  if (const auto behind = std::ranges::find_if(outcomes, is_behind); behind != outcomes.end())
    was_restored =
        co_await has_gone_back(ports_, *std::ranges::find(to, behind->target, &member::id), seen);
  if (was_restored)
    forget_revision(cluster);
  outcomes = step->end(std::move(outcomes));
  if (was_restored && read_again)
    outcomes = co_await ask(run, std::move(to), *std::move(read_again), how, patience, extra_time);
  co_return outcomes;
}

later<target_outcomes> member_calls::all(task_ptr run, std::vector<member> to, http::call call,
                                         std::chrono::milliseconds patience) const {
  bool insists = false;
  if (run && call.method != "GET") {
    const bool repeatable = call.method == "PUT" || call.method == "DELETE";
    if (repeatable && !has_operation_id(call))
      name_operation(run, call);
    insists = has_operation_id(call);
  }
  return ask(std::move(run), std::move(to), std::move(call),
             insists ? manner::insisting : manner::once, patience);
}

later<target_outcomes> member_calls::in_turn(task_ptr run, std::vector<member> to, http::call call,
                                             std::chrono::milliseconds extra_time) const {
  target_outcomes out;
  // A node that is cut off takes seconds to refuse each call, and one change makes many calls.
  if (const std::lock_guard guard(mutex_); to.size() > 1)
    std::rotate(to.begin(), std::ranges::find(to, first_members_[to.front().cluster], &member::id),
                to.end());
  while (!to.empty()) {
    auto said = co_await ask(run, std::vector<member>(1, to.front()), call, manner::in_turn,
                             std::chrono::milliseconds::zero(), extra_time);
    // A task that is run again gets its earlier answers, in the order of its first run.
    const auto& last = out.emplace_back(std::move(said.front()));
    // 502 is the failure of a key server, which every node would meet.
    if (last.status != 0 && (last.status < 500 || last.status == 502)) {
      if (const std::lock_guard guard(mutex_); out.size() > 1)
        first_members_[to.front().cluster] = last.target;
      break;
    }
    std::erase_if(to, [&last](const member& m) { return m.id == last.target; });
  }
  co_return out;
}

async<std::string> member_calls::any(task_ptr run, std::vector<member> to, http::call call,
                                     std::chrono::milliseconds extra_time) const {
  auto called = co_await in_turn(std::move(run), std::move(to), std::move(call), extra_time);
  const auto& last = decisive(called);
  if (auto failed = failure_of(target_outcomes(1, last)))
    co_return *std::move(failed);
  co_return last.body;
}

} // namespace custos::coordinator
