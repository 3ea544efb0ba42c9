#pragma once
// One call of a task, to one member or to many, as it is kept until the task has ended. When the
// task is run again after a restart, its work makes the same calls in the same order: those that
// had all their answers get them again without being made, so that the work comes to the same
// place; the one that was cut short is made to the members that had not answered well.
//
// The fan-out calls answered(). Everything else of a kept step runs on the coordinator actor.

#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/tasks/task_run.hpp"
#include "actors/coordinator/tasks/task_store.hpp"

#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

class task_step {
public:
  /// `run` may be null: then nothing is kept.
  task_step(task_ptr run, const http::call& call);

  /// Of these members those that are to be asked now. Before something is changed, the answers that
  /// led to it are on disk. An error: nothing may be asked. With `takes_any`, a kept answer of
  /// another member also completes the step.
  result<std::vector<member>> begin(std::vector<member> members, bool takes_any = false);
  /// What one of them said, as it comes. True: save() is to be called, once, for this answer and
  /// those that come until then.
  bool answered(const target_outcome& o);
  void save();
  /// All outcomes by member, those of before the restart among them. An answer that cannot be kept
  /// is none: a change may follow from it.
  target_outcomes end(target_outcomes asked);

private:
  [[nodiscard]] bool is_kept() const { return run_ && run_->kept(); }
  target_outcomes take_unsaved();
  result<void> keep(const target_outcomes& asked);

  task_ptr run_;
  bool changes_;
  std::string key_;
  target_outcomes before_;
  std::mutex mutex_;
  target_outcomes unsaved_; ///< guarded by mutex_
};

} // namespace custos::coordinator
