#include "runtime/replication/audit_pruner.hpp"

#include "actors/audit/retention.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

audit_pruner::audit_pruner(std::filesystem::path data_dir, const audit_copy_options& options,
                           audit::recorder write_audit)
    : data_dir_(std::move(data_dir)), keep_days_(options.keep_days),
      write_audit_(std::move(write_audit)) {
  if (keep_days_ != 0)
    thread_.post([this] { prune(); });
}

void audit_pruner::prune() {
  const auto record = [this](const std::filesystem::path& file) {
    write_audit_({"audit", "", "audit.prune", file.lexically_relative(data_dir_), "ok",
                  "older than " + std::to_string(keep_days_) + " days"},
                 nullptr);
  };
  if (const auto pruned = audit::prune_logs(data_dir_, keep_days_, system_clock_source()(), record);
      !pruned)
    log_warning("audit.not_pruned", {{"detail", pruned.failure().message}});
  timer_ = thread_.after(std::chrono::days(1), [this] { prune(); });
}

} // namespace custos::runtime
