#pragma once
// The coordinator actor. It makes every change to the inventory, the accounts, the tasks and the
// journal, one step at a time, and runs the timers. Reads do not pass through it.

#include "actors/coordinator/coordinator_api.hpp"
#include "actors/coordinator/fan_out/fan_out_actor.hpp"
#include "actors/coordinator/rounds.hpp"
#include "adapters/worker/admission.hpp"
#include "messages/interfaces.hpp"

namespace custos::coordinator {

/// The calls that may wait for the actor or run on it. Further ones are refused at once.
inline constexpr std::size_t actor_calls_max = 256;

/// The address of a coordinator actor, which exists before the actor does, so that the actor's
/// stores can be given to it. It is thread-safe once the actor has been spawned.
class actor_address {
public:
  /// Returns whether the caller runs on the actor.
  [[nodiscard]] bool is_current() const;
  /// Returns whether the caller may write a store: on the actor, or before there is one.
  [[nodiscard]] bool may_write() const { return !actor_ || is_current(); }
  /// Makes the actor drop the calls that are waiting, and all later ones.
  void close() { is_closed_ = true; }

private:
  friend class coordinator_actor;
  friend struct running_coordinator;

  caf::weak_actor_ptr actor_;
  admission places_{actor_calls_max};
  std::atomic<bool> is_closed_ = false;
};

struct coordinator_dependencies {
  /// All ports except `actor` and `fan_out`, which the actor supplies.
  coordinator_ports ports;
  std::shared_ptr<actor_address> address = std::make_shared<actor_address>();
  /// Returns a client for each of these members. It is called on any thread.
  std::function<std::vector<fan_out_call::target>(const std::vector<member>&)> targets_of;
  /// Returns the limits of a fan-out. It is called on any thread.
  std::function<fan_out_limits(const fan_out_order&)> limits_of;
  audience watching;
  /// The process's own work in each round.
  std::function<void(const rooms&)> each_round = [](const rooms&) {};
  /// Sends the addresses of the coordinators to the hosts that are connected. It must not block.
  std::function<void()> announce = [] {};
  /// Tests clear this, so that their scheduler runs the actor.
  bool has_own_thread = true;
};

/// A coordinator actor, with the API that sockets call. The fan-outs end with the actor.
struct running_coordinator {
  /// Spawns the actor, which does nothing by itself until it gets start_coordinator.
  running_coordinator(caf::actor_system& system, coordinator_dependencies given);

  std::shared_ptr<const coordinator_api> api;
  coordinator_actor_api actor;
};

} // namespace custos::coordinator
