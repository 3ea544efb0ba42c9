#pragma once
// Serves the copies of other machines' audit logs. It writes on one thread and reads on another, so
// that a long search does not delay a sender.

#include "actors/audit/copy_store.hpp"
#include "actors/gateway/node_ports.hpp"
#include "runtime/server/bridge.hpp"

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
  struct worker {
    admission waiting{calls_waiting_max};
    http::io_pool thread{1};

    void run(std::function<result<std::string>()> work, gateway::callback<std::string> done);
  };

  const std::string node_;
  audit::copy_store store_;
  worker writer_;
  worker reader_;
};

} // namespace custos::runtime
