#pragma once
// Applies --audit-keep-days at the start and then daily, on a thread of its own.

#include "actors/audit/audit_actor.hpp"
#include "adapters/worker/worker.hpp"
#include "runtime/replication/options.hpp"

namespace custos::runtime {

class audit_pruner {
public:
  /// Records each deleted file with `write_audit`.
  audit_pruner(std::filesystem::path data_dir, const audit_copy_options& options,
               audit::recorder write_audit);
  ~audit_pruner() { thread_.stop(); }

private:
  void prune();

  const std::filesystem::path data_dir_;
  const std::uint32_t keep_days_;
  const audit::recorder write_audit_;
  worker thread_{1};
  std::shared_ptr<void> timer_;
};

} // namespace custos::runtime
