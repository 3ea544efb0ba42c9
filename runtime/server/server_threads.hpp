#pragma once
// What every server of ours runs on: the threads of its sockets and those of its actors; and the
// one order in which they end.

#include "adapters/http/http.hpp"
#include "messages/interfaces.hpp"
#include "runtime/program/program.hpp"
#include "runtime/server/run_server.hpp"

#include <chrono>
#include <vector>

namespace custos::runtime {

inline constexpr std::chrono::milliseconds operations_drain_time{500};

/// Fixes every CAF setting we rely on (docs/decisions/0012) and registers our message types.
struct actor_system_settings : caf::actor_system_config {
  explicit actor_system_settings(unsigned threads);
};

/// The base of whatever a server is made of, so that they are there before and after all of it.
/// They end in this order:
///  1. drain(): no new callers, and requests in hand get their answers;
///  2. what begins work by itself is told to stop (timers, the link to other nodes);
///  3. end(): first the sockets' threads, so that nobody calls in any more, then the actors, so
///     that nobody calls back any more.
/// Only after it may a member be reset: no thread but the caller's is left that could use it.
class server_threads : public server_process {
public:
  explicit server_threads(const common_options& options);

  /// Gives them half of the time in which the process has to end. Null: it was never made.
  void drain(http::server* api, http::server* operations) const;
  /// Returns the time that drain() gives the API.
  [[nodiscard]] std::chrono::milliseconds api_drain_time() const { return drain_time_; }
  /// Sends the actors home and waits for all there are, also for those that they made. The audit
  /// log is the last, so that it gets the others' last records.
  void end(const std::vector<caf::actor>& actors, const audit_api& log = {});

  http::io_pool pool;
  actor_system_settings actor_config;
  caf::actor_system system;

private:
  std::chrono::milliseconds drain_time_;
};

/// Handles of any interface, for end(); without those that are null.
template <class... Handles>
std::vector<caf::actor> all_of(const Handles&... handles) {
  std::vector<caf::actor> out;
  const auto add = [&out](const auto& one) {
    if (one)
      out.push_back(caf::actor_cast<caf::actor>(one));
  };
  (add(handles), ...);
  return out;
}

} // namespace custos::runtime
