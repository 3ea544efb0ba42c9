#pragma once
// Waits for servers that are restarting or electing a leader.

#include "cli/commands.hpp"

#include <thread>

namespace custos::cli {

/// Returns whether a call may succeed once the servers have restarted or caught up.
inline bool may_pass_at_restart(const error& e) {
  return passes(e) || e.code == errc::io_failure || e.code == errc::revision_conflict;
}

/// Repeats `attempt` until it succeeds, fails with an error for which `may_pass` is false, or
/// --timeout-seconds have passed. Returns the last outcome.
template <class Attempt>
auto keep_trying(const session& s, const Attempt& attempt,
                 bool (*may_pass)(const error&) = passes) {
  constexpr std::chrono::milliseconds pause_max{500};
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::seconds(s.options().timeout_s);
  for (auto pause = pause_max / 8;; pause = std::min(2 * pause, pause_max)) {
    auto outcome = attempt();
    if (outcome || !may_pass(outcome.failure()) || std::chrono::steady_clock::now() > deadline)
      return outcome;
    std::this_thread::sleep_for(pause);
  }
}

} // namespace custos::cli
