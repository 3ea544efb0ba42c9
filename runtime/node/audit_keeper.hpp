#pragma once
// Serves the copies of other machines' audit logs. It writes on one thread and reads on another, so
// that a long search does not delay a sender.

#include "actors/audit/copy_store.hpp"
#include "actors/gateway/node_ports.hpp"
#include "adapters/worker/worker.hpp"

namespace custos::runtime {

class audit_keeper {
public:
  audit_keeper(const std::filesystem::path& data_dir, std::string node)
      : node_(std::move(node)), store_(data_dir / "audit-copies") {}

  /// Returns all ports except `member_with`.
  [[nodiscard]] gateway::audit_copy_ports ports();
  /// Finishes the running calls, and answers no others.
  void stop();

private:
  /// Each waiting write holds a request's body in memory.
  static constexpr std::size_t calls_waiting_max = 16;
  static constexpr const char* subject = "the copies of audit logs";

  const std::string node_;
  audit::copy_store store_;
  worker writer_{1, calls_waiting_max, subject};
  worker reader_{1, calls_waiting_max, subject};
};

} // namespace custos::runtime
