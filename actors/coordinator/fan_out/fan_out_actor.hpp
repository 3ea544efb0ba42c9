#pragma once
// One actor per fan-out: feeds the rules of fan_out.hpp with answers and time, and makes the calls.

#include "actors/coordinator/fan_out/fan_out.hpp"
#include "actors/coordinator/tasks/task_run.hpp"
#include "messages/interfaces.hpp"

#include <memory>
#include <vector>

namespace custos::coordinator {

/// Calls one member; the url of a call is the path there. The callback comes on any thread, once.
using member_client = std::function<void(http::call, http::client::callback)>;

struct fan_out_call {
  struct target {
    std::string id;
    member_client client;
    bool doubted = false; ///< did not answer the last time
  };
  std::vector<target> targets;
  std::shared_ptr<const http::call> call; ///< of all; its url is the path at the member
  fan_out_limits limits;
  task_ptr run; ///< whose cancellation ends it; may be null
  fan_out::observer settled;
  caf::actor owner; ///< with which it ends, unheard; may be null
};

/// Calls `done` on the actor's thread, with one outcome a target, by its id; then the actor ends.
void spawn_fan_out(caf::actor_system& system, fan_out_call call,
                   std::function<void(target_outcomes)> done);

} // namespace custos::coordinator
