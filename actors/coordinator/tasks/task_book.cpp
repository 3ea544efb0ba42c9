#include "actors/coordinator/tasks/task_book.hpp"

#include "actors/coordinator/api/canonical_name.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "messages/causes.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

constexpr std::size_t task_id_bytes = 16;
constexpr std::size_t task_cluster_bytes_max = 128;

error no_such_task() {
  return no_such_object("task", "there is no such task, or it is too old");
}

error stopping() {
  return make_error(errc::unavailable, "the coordinator is stopping");
}

/// A cancelled task has failed for that reason, and its message still says what became of it.
error cancelled_error(const error& why) {
  return make_error(errc::cancelled, "the task was cancelled; " + why.message);
}

target_outcomes without_answers(const target_outcomes& targets) {
  target_outcomes out;
  out.reserve(targets.size());
  for (const auto& o : targets)
    out.push_back({o.target, o.ok, o.status, "", o.message});
  return out;
}

} // namespace

bool task_filter::takes(const task& t) const {
  const auto has = [](const names& set, std::string_view name) {
    return set.empty() || set.find(name) != set.end();
  };
  const std::string_view operation(t.operation);
  const auto dot = operation.rfind('.');
  const std::string verb(operation.substr(dot + 1));
  return has(tasks, t.id) &&
         (has(services, operation.substr(0, dot)) || has(services, task_service_of(operation))) &&
         (has(operations, verb) || has(operations, verb + "$task")) &&
         has(states, to_string(t.state)) && has(clusters, t.cluster) && has(users, t.user);
}

result<std::unique_ptr<task_book>> task_book::open(std::shared_ptr<rocksdb::kv_store> store,
                                                   clock_source now) {
  std::unique_ptr<task_book> out(new task_book(std::move(store), std::move(now)));
  CUSTOS_CHECK(out->load());
  return out;
}

task_ptr task_book::make_run(const task& t, bool again) const {
  return std::make_shared<task_run>(t.id, again, t.kind == task_kind::change ? store_ : nullptr,
                                    t.kind == task_kind::read);
}

result<void> task_book::load() {
  CUSTOS_TRY(auto stored, store_->load());
  for (auto& one : stored)
    CUSTOS_CHECK(take_in(std::move(one)));
  const std::lock_guard guard(mutex_);
  std::stable_sort(ended_.begin(), ended_.end(), [this](auto a, auto b) {
    return tasks_.at(a).about.finished < tasks_.at(b).about.finished;
  });
  for (const auto& id : drop_oldest())
    CUSTOS_CHECK(store_->forget(id));
  return {};
}

result<void> task_book::take_in(stored_task stored) {
  const std::lock_guard guard(mutex_);
  next_ = stored.number + 1;
  numbers_[stored.about.id] = stored.number;
  auto& e = tasks_[stored.number];
  e.about = std::move(stored.about);
  auto& t = e.about;
  if (!is_open(t)) {
    ended_.push_back(stored.number);
    return {};
  }
  if (!stored.request) {
    t.state = task_state::failed;
    t.finished = now_();
    t.failure = make_error(errc::unavailable,
                           "the coordinator was restarted before this had ended; the request held "
                           "a secret and was not kept: send it again");
    ended_.push_back(stored.number);
    return store_->end(stored.number, t);
  }
  CUSTOS_TRY(stored.request->body, store_->body(t.id));
  t.state = task_state::pending;
  e.run = make_run(t, true);
  if (stored.cancelled)
    e.run->cancel();
  if (holds_cluster(t))
    held_.insert(t.cluster);
  unfinished_.push_back({e.run, *std::move(stored.request), t.user});
  return {};
}

std::vector<task_book::unfinished> task_book::take_unfinished() {
  const std::lock_guard guard(mutex_);
  return std::exchange(unfinished_, {});
}

result<void> task_book::start(task& t) const {
  if (t.cluster.size() > task_cluster_bytes_max)
    return no_such("cluster");
  t.id = crypto::hex(crypto::random_bytes(task_id_bytes)) + ":" + t.cluster;
  t.state = task_state::running;
  t.started = now_();
  return {};
}

result<task_ptr> task_book::begin_reading(task t) {
  CUSTOS_CHECK(start(t));
  auto run = make_run(t, false);
  const std::lock_guard guard(mutex_);
  if (closed_)
    return stopping();
  const auto number = next_++;
  numbers_[t.id] = number;
  tasks_[number] = {std::move(t), run};
  return run;
}

result<task_ptr> task_book::begin(task t, const http::request& request) {
  CUSTOS_CHECK(start(t));
  std::uint64_t number = 0;
  {
    const std::lock_guard guard(mutex_);
    if (closed_)
      return stopping();
    if (holds_cluster(t) && !held_.insert(t.cluster).second)
      return field_error(errc::revision_conflict, "cluster",
                         "another change of this cluster is under way");
    number = next_++;
  }
  // Outside the lock: it waits for the disk.
  if (auto kept = store_->begin(number, t, request); !kept) {
    const std::lock_guard guard(mutex_);
    if (holds_cluster(t))
      held_.erase(t.cluster);
    return kept.failure();
  }
  auto run = make_run(t, false);
  const std::lock_guard guard(mutex_);
  numbers_[t.id] = number;
  tasks_[number] = {std::move(t), run};
  return run;
}

result<std::optional<task>> task_book::end(const task_run& run, const result<std::string>& outcome,
                                           const target_outcomes& targets) {
  std::uint64_t number = 0;
  task t;
  {
    const std::lock_guard guard(mutex_);
    const auto found = numbers_.find(run.id());
    if (closed_ || found == numbers_.end())
      return std::optional<task>();
    number = found->second;
    t = tasks_[number].about;
  }
  run.show(t);
  if (!targets.empty())
    t.targets = without_answers(targets);
  t.finished = now_();
  t.state = outcome ? task_state::succeeded : task_state::failed;
  if (outcome)
    t.result = *outcome;
  else
    t.failure = run.cancelled() ? cancelled_error(outcome.failure()) : outcome.failure();
  const auto kept = store_->end(number, t);
  const auto ended = t;
  std::vector<std::string> dropped;
  {
    const std::lock_guard guard(mutex_);
    if (holds_cluster(t))
      held_.erase(t.cluster);
    ended_.push_back(number);
    // A secret result is nowhere else, and what the disk did not take neither.
    if (kept.ok()) {
      t.targets.clear();
      if (t.kind != task_kind::secret)
        t.result.clear();
    }
    tasks_[number] = {std::move(t), nullptr};
    dropped = drop_oldest();
  }
  CUSTOS_CHECK(kept);
  for (const auto& id : dropped)
    CUSTOS_CHECK(store_->forget(id));
  return std::optional(ended);
}

void task_book::forget(const task_run& run) {
  const std::lock_guard guard(mutex_);
  if (const auto found = numbers_.find(run.id()); found != numbers_.end()) {
    tasks_.erase(found->second);
    numbers_.erase(found);
  }
}

std::vector<std::string> task_book::drop_oldest() {
  std::vector<std::string> out;
  for (; ended_.size() > ended_tasks_max; ended_.pop_front()) {
    const auto found = tasks_.find(ended_.front());
    out.push_back(found->second.about.id);
    numbers_.erase(found->second.about.id);
    tasks_.erase(found);
  }
  return out;
}

std::vector<task> task_book::list(const task_filter& filter) const {
  std::vector<task> out;
  {
    const std::lock_guard guard(mutex_);
    for (const auto& [number, e] : tasks_) {
      auto t = e.about;
      if (e.run)
        e.run->show(t);
      t.targets.clear();
      if (filter.takes(t))
        out.push_back(std::move(t));
    }
  }
  for (auto& t : out)
    if (t.state == task_state::succeeded && t.result.empty())
      if (auto found = store_->result_of(t.id); found && found->size() <= shown_result_bytes_max)
        t.result = *std::move(found);
  return out;
}

result<task> task_book::find(const std::string& id) const {
  task t;
  {
    const std::lock_guard guard(mutex_);
    const auto number = numbers_.find(id);
    if (number == numbers_.end())
      return no_such_task();
    const auto& e = tasks_.at(number->second);
    t = e.about;
    if (e.run) {
      e.run->show(t);
      return t;
    }
  }
  if (t.targets.empty()) {
    CUSTOS_TRY(t.targets, store_->targets_of(id));
  }
  if (t.result.empty()) {
    CUSTOS_TRY(t.result, store_->result_of(id));
  }
  return t;
}

std::optional<task> task_book::find_running(std::string_view id) const {
  const std::lock_guard guard(mutex_);
  const auto number = numbers_.find(id);
  if (number == numbers_.end() || !tasks_.at(number->second).run)
    return std::nullopt;
  const auto& running = tasks_.at(number->second);
  auto out = running.about;
  running.run->show(out);
  return out;
}

result<void> task_book::cancel(const std::string& id) {
  task_ptr run;
  {
    const std::lock_guard guard(mutex_);
    const auto number = numbers_.find(id);
    if (number == numbers_.end())
      return no_such_task();
    run = tasks_.at(number->second).run;
  }
  if (!run)
    return field_error(errc::unsupported, "task", "it has ended already");
  CUSTOS_CHECK(store_->cancel(id));
  run->cancel();
  return {};
}

void task_book::close() {
  std::vector<task_ptr> running;
  {
    const std::lock_guard guard(mutex_);
    closed_ = true;
    store_->close();
    for (const auto& [number, e] : tasks_)
      if (e.run)
        running.push_back(e.run);
  }
  for (const auto& run : running)
    run->cancel();
}

} // namespace custos::coordinator
