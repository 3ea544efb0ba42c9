#pragma once
// All tasks: those under way, with the clusters that they hold, and the last that ended. Kept on
// disk (task_store), so that a restart forgets none.
//
// Only the coordinator actor uses the store. Reads begin their own tasks and look at running ones
// on other threads, so the table has a lock.

#include "actors/coordinator/tasks/task_run.hpp"
#include "actors/coordinator/tasks/task_store.hpp"
#include "messages/clock.hpp"

#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Which tasks a list is to have; an empty set takes all.
struct task_filter {
  using names = std::set<std::string, std::less<>>;
  names tasks, services, operations, states, clusters, users;
  [[nodiscard]] bool takes(const task& t) const;
};

class task_book {
public:
  /// Reads what is there. Clusters of unfinished tasks are held from now on; unfinished tasks that
  /// cannot be run again have failed. errc::corrupted if a record does not read.
  static result<std::unique_ptr<task_book>> open(std::shared_ptr<rocksdb::kv_store> store,
                                                 clock_source now);

  /// Begins a task for a request: `t` says operation, cluster, user and kind. On disk when it
  /// returns. errc::revision_conflict beside another change of the cluster.
  result<task_ptr> begin(task t, const http::request& request);
  /// The same of one that only reads and whose caller waits for the answer: it does not wait for
  /// the disk, which hears of it when it ends.
  result<task_ptr> begin_reading(task t);
  /// The last word on a task; the task as it ended. Nothing: the process is stopping, and the task
  /// goes on after its next start. An error: the end is known, but not on disk, so that the task
  /// would be run again.
  result<std::optional<task>> end(const task_run& run, const result<std::string>& outcome,
                                  const target_outcomes& targets);

  /// Of one that only read: as if it had not been.
  void forget(const task_run& run);

  struct unfinished {
    task_ptr run;
    http::request request;
    std::string user;
  };
  /// What a restart cut short, oldest first; once.
  std::vector<unfinished> take_unfinished();

  /// Without targets; small results only (shown_result_bytes_max).
  [[nodiscard]] std::vector<task> list(const task_filter& filter) const;
  /// Everything; errc::not_found.
  [[nodiscard]] result<task> find(const std::string& id) const;
  /// Returns a task that has begun and not ended, without waiting for the disk.
  [[nodiscard]] std::optional<task> find_running(std::string_view id) const;
  /// errc::not_found; errc::unsupported if it has ended.
  result<void> cancel(const std::string& id);
  /// From now on nothing ends, and no call begins.
  void close();

private:
  struct entry {
    task about;   ///< of one that ended: result and targets are on disk, but those of a secret one
    task_ptr run; ///< while it is under way
  };

  task_book(std::shared_ptr<rocksdb::kv_store> store, clock_source now)
      : store_(std::make_shared<task_store>(std::move(store))), now_(std::move(now)) {}
  result<void> load();
  result<void> take_in(stored_task stored);
  [[nodiscard]] static bool holds_cluster(const task& t) {
    return t.kind != task_kind::read && !t.cluster.empty();
  }
  /// Gives it its id and its beginning.
  result<void> start(task& t) const;
  [[nodiscard]] task_ptr make_run(const task& t, bool again) const;
  /// With the mutex held: those that ended first, if there are too many.
  std::vector<std::string> drop_oldest();

  const std::shared_ptr<task_store> store_;
  const clock_source now_;
  mutable std::mutex mutex_;
  std::map<std::uint64_t, entry> tasks_; ///< by number
  std::map<std::string, std::uint64_t, std::less<>> numbers_;
  std::set<std::string, std::less<>> held_; ///< clusters
  std::uint64_t next_ = 1;
  std::deque<std::uint64_t> ended_; ///< numbers, in the order of their end
  bool closed_ = false;
  std::vector<unfinished> unfinished_;
};

/// Largest result that a list of tasks shows.
inline constexpr std::size_t shown_result_bytes_max = 16U << 10U;

} // namespace custos::coordinator
