#pragma once
// The gateway actor owns a node's listeners, the limits on its calls, and the permit under which
// I/O threads serve the fast paths. It makes the request for every call that needs a service actor.
// See docs/decisions/0020.

#include "actors/gateway/calls/entrance.hpp"
#include "actors/gateway/listeners.hpp"
#include "messages/gateway_interface.hpp"
#include "messages/interfaces.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <vector>

namespace custos::gateway {

/// A call fails with errc::timeout if its actor has not answered after this time.
inline constexpr std::chrono::milliseconds service_budget{15000};
inline constexpr std::chrono::minutes certificate_check_interval{10};
inline constexpr std::chrono::milliseconds drain_check_interval{2};

/// The actors that serve calls.
struct service_actors {
  config_store_api config_store;
  host_records_api host_records;
  key_provider_api keys;
  std::vector<verifier_api> verifiers; ///< There must be at least one.
};

struct gateway_dependencies {
  listener_plan listening;
  in_flight_limits limits;
  fast_paths serve;
  service_actors services;
  /// Runs work outside the gateway actor. An administrator's route continues there after its reply,
  /// because it may compute for seconds, and the calls of hosts must not wait for that.
  std::function<void(std::function<void()>)> run_elsewhere;
  /// Checks whether the node needs another certificate. It is run through `run_elsewhere` at each
  /// certificate_check_interval while the API accepts connections.
  std::function<void()> check_certificate;
};

struct spawned_gateway {
  gateway_api actor;
  /// It must outlive the callbacks of all calls, and be released before the actor system ends.
  std::shared_ptr<const entrance> calls;
};

/// Spawns a gateway that does not listen yet. An exit message withdraws the permit, closes the
/// listeners, and destroys the callbacks of calls in flight without running them.
spawned_gateway spawn_gateway(caf::actor_system& system, gateway_dependencies given);

} // namespace custos::gateway
