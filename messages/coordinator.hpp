#pragma once
// The messages of the coordinator actor.

#include <functional>
#include <memory>

namespace custos {

/// Takes up the unfinished tasks and starts the timers.
struct start_coordinator {};
struct coordinator_started {};

/// A caller's change, or a question that only the stores can answer.
struct begin_call {
  std::function<void()> run;
  std::shared_ptr<void> place; ///< Its place among the calls that may wait for the actor.
};

/// The next part of work that has begun, such as the answers of a fan-out. It is never refused.
struct resume_call {
  std::function<void()> run;
};

} // namespace custos
