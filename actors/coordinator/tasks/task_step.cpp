#include "actors/coordinator/tasks/task_step.hpp"

#include <algorithm>
#include <set>

namespace custos::coordinator {

task_step::task_step(task_ptr run, const http::call& call)
    : run_(std::move(run)), changes_(call.method != "GET") {
  if (is_kept())
    key_ = run_->derive("step " + call.method + " " + call.url);
}

result<std::vector<member>> task_step::begin(std::vector<member> members, bool takes_any) {
  if (run_)
    run_->expect(members.size());
  if (!is_kept())
    return members;
  if (run_->again()) {
    CUSTOS_TRY(auto known, run_->kept()->answers_of(run_->id(), key_));
    std::set<std::string, std::less<>> settled;
    for (auto& o : known.got)
      if (known.all || o.ok) {
        settled.insert(o.target);
        run_->answered(o, changes_);
        before_.push_back(std::move(o));
      }
    if (takes_any && !settled.empty())
      members.clear();
    members.erase(std::remove_if(members.begin(), members.end(),
                                 [&](const member& m) { return settled.count(m.id) != 0; }),
                  members.end());
  }
  if (changes_ && !members.empty())
    CUSTOS_CHECK(run_->kept()->sync(run_->id()));
  return members;
}

bool task_step::answered(const target_outcome& o) {
  if (!run_)
    return false;
  run_->answered(o, changes_);
  if (!is_kept() || !changes_ || !o.ok)
    return false;
  const std::lock_guard guard(mutex_);
  unsaved_.push_back(o);
  return unsaved_.size() == 1;
}

target_outcomes task_step::take_unsaved() {
  const std::lock_guard guard(mutex_);
  return std::exchange(unsaved_, {});
}

void task_step::save() {
  // One that is lost is got again, as the answer to the same operation.
  if (const auto some = take_unsaved(); !some.empty())
    static_cast<void>(run_->kept()->add_answers(run_->id(), key_, some));
}

result<void> task_step::keep(const target_outcomes& asked) {
  take_unsaved(); // they are among these; nothing of the step is written behind its end
  auto kept = run_->kept()->complete(run_->id(), key_, asked);
  return changes_ ? result<void>() : kept;
}

target_outcomes task_step::end(target_outcomes asked) {
  if (is_kept() && !asked.empty())
    if (const auto kept = keep(asked); !kept)
      for (auto& o : asked)
        o = {o.target, false, 0, "", "its answer cannot be kept: " + kept.failure().message};
  if (before_.empty())
    return asked;
  asked.insert(asked.end(), std::make_move_iterator(before_.begin()),
               std::make_move_iterator(before_.end()));
  std::sort(asked.begin(), asked.end(),
            [](const auto& a, const auto& b) { return a.target < b.target; });
  return asked;
}

} // namespace custos::coordinator
