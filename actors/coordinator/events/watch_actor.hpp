#pragma once
// Runs the coordinator's timers that must not wait for the disk.

#include "actors/coordinator/coordinator_api.hpp"
#include "actors/coordinator/rounds.hpp"
#include "messages/interfaces.hpp"

namespace custos::coordinator {

inline constexpr std::chrono::seconds announcement_interval{2};

struct watch_dependencies {
  std::shared_ptr<const coordinator_api> api;
  audience watching;
  std::function<void()> announce;
  caf::actor owner; ///< The watch ends with this actor.
};

/// Spawns an actor that announces the coordinators and runs member_watch, at once and then at their
/// intervals.
void spawn_watch(caf::actor_system& system, watch_dependencies given);

} // namespace custos::coordinator
