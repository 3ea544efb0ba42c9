#pragma once
// Answers questions about the process's own audit log on a thread of its own: files are read, and
// neither sockets nor the log wait for it.

#include "actors/audit/audit_actor.hpp"
#include "actors/gateway/serving/audit_routes.hpp"
#include "adapters/worker/worker.hpp"

#include <filesystem>
#include <memory>

namespace custos::runtime {

class audit_reader {
public:
  audit_reader(std::filesystem::path directory, std::shared_ptr<const audit::audit_gauges> gauges,
               std::shared_ptr<audit::inbox> pending);
  [[nodiscard]] gateway::audit_source source();
  /// What is in hand ends; no further answers.
  void stop() { worker_.stop(); }

private:
  std::filesystem::path directory_;
  std::shared_ptr<const audit::audit_gauges> gauges_;
  std::shared_ptr<audit::inbox> pending_;
  worker worker_;
};

} // namespace custos::runtime
