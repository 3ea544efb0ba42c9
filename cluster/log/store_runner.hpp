#pragma once
// Runs the jobs of a replicated_log on threads of its own, one for each kind of job.

#include "adapters/worker/worker.hpp"
#include "cluster/log/sealed_log.hpp"

#include <functional>

namespace custos::cluster {

class store_runner {
public:
  explicit store_runner(sealed_log log) : log_(std::move(log)) {}
  ~store_runner() { stop(); }

  /// Calls `done` on one of the threads, unless the runner stops first.
  void start(store_job job, std::function<void(store_outcome)> done);
  /// Calls `done` in the same way with the result of log_store::check_unused().
  void check_unused(std::uint64_t era, std::function<void(result<void>)> done);
  [[nodiscard]] log_store& store() const { return log_.store(); }
  /// Ends the running jobs, and waits for the threads.
  void stop();

private:
  sealed_log log_;
  worker threads_{std::variant_size_v<store_job>};
};

/// Starts the job. If there is no runner, it calls `done` at once with no_store_configured().
void start_store_job(store_runner* runner, store_job job, std::function<void(store_outcome)> done);

/// Returns the error that names the missing settings.
error no_store_configured();

} // namespace custos::cluster
