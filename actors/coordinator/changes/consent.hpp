#pragma once
// The consent of one call: how a request gives it, and how its answer reports the change.

#include "actors/coordinator/api/call.hpp"

#include <string>
#include <vector>

namespace custos::coordinator {

/// What a change would do, as a person reads it before agreeing.
struct change_effect {
  std::vector<std::string> sentences;
  bool needs_consent = false;
};

/// Copies the header for consent into the query, because a task stores that for a restart.
void keep_consent_in_query(http::request& request);

/// Fills in the change of the call's task from its request.
void begin_change(call& c, std::string operation, std::string object);

/// Adds the number of the change and the remarks about it to an answer.
http::response with_change(http::response answer, const task_change& change);

/// Fails with protocol::unconfirmed_check and the effect as its message, unless the task has
/// consent to it. Without a task there is none.
result<void> check_consent(const task_ptr& run, std::vector<std::string> effect);

/// Checks the consent to all that the task will write, so that no later write is refused for it.
result<void> settle_consent(const task_ptr& run, change_effect effect);

/// Fails like check_consent() unless the caller has agreed to this sentence, which a task then
/// reports as a warning. It also works in operations that are no tasks.
result<void> require_consent(const call& c, std::string effect);

} // namespace custos::coordinator
