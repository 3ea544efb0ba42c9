#pragma once
// A task while it runs: what all the calls that are made for it have in common.
//
// Pure; thread-safe.

#include "actors/coordinator/api/contract.hpp"
#include "messages/protocol/impact/consent.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

class task_store;

/// The state of the change that a task makes (actors/coordinator/changes/guard.hpp).
struct task_change {
  std::string consent; ///< "ask", "yes", "no" or empty
  /// Unless this is empty, a yes covers only the sentences with these ids.
  std::vector<std::string> shown;
  bool allows_unchecked_kernel = false; ///< The caller accepts an image that checks no kernel.
  std::string user, operation, object;
  std::uint64_t continues = 0; ///< The number of the change that the caller wants to continue.
  std::uint64_t number = 0;    ///< This is 0 until the task has changed the configuration.
  protocol::change_remarks remarks;
};

class task_run {
public:
  /// `again`: it was begun before, and this process or its machine ended meanwhile. `kept`: where
  /// its steps are written down (task_step); null if it is not run again after a restart. `reads`:
  /// it changes nothing, so that none of its work waits for the disk.
  explicit task_run(std::string id, bool again = false, std::shared_ptr<task_store> kept = nullptr,
                    bool reads = false)
      : id_(std::move(id)), again_(again), reads_(reads), kept_(std::move(kept)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  /// Only the task's own coroutine may use this.
  task_change& change() { return change_; }
  [[nodiscard]] bool again() const { return again_; }
  [[nodiscard]] bool reads() const { return reads_; }
  [[nodiscard]] const std::shared_ptr<task_store>& kept() const { return kept_; }

  /// 32 hexadecimal digits that follow from the task, from `purpose` and from how often that was
  /// asked for before: a task that is run again gets the same ones.
  std::string derive(std::string_view purpose);
  /// True once, and only for a task that is run again: then its work begins.
  bool take_up();

  /// No call begins any more; those in flight are awaited. Idempotent.
  void cancel();
  [[nodiscard]] bool cancelled() const;
  /// Calls f when the task is cancelled, at once if it is already.
  void when_cancelled(std::function<void()> f);

  /// Members that will be asked from now on.
  void expect(std::size_t members);
  /// What one of them said; `changes`: it was asked to change something.
  void answered(const target_outcome& o, bool changes);
  /// Waits only for members that do not answer.
  void set_blocked(bool blocked);
  /// State, progress, and the last outcome of each member that was to change something.
  void show(task& t) const;

private:
  const std::string id_;
  const bool again_;
  const bool reads_;
  const std::shared_ptr<task_store> kept_;
  mutable std::mutex mutex_;
  std::map<std::string, std::uint32_t, std::less<>> derived_; ///< how often, by purpose
  bool taken_up_ = false;
  bool cancelled_ = false;
  bool blocked_ = false;
  std::vector<std::function<void()>> on_cancel_;
  task_change change_;
  task_progress progress_;
  std::map<std::string, target_outcome, std::less<>> targets_; ///< without their answers
};
using task_ptr = std::shared_ptr<task_run>;

/// An id for something that a mutation makes: 32 hexadecimal digits, the same when its task is run
/// again. Without a task it is random.
std::string new_id(const task_ptr& run, std::string_view purpose);

} // namespace custos::coordinator
