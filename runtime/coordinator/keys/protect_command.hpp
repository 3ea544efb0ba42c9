#pragma once
// custos-coordinator protect-keys: chooses what protects the keys of a stopped coordinator.

#include "runtime/coordinator/coordinator_process.hpp"

namespace custos::runtime {

class protect_command {
public:
  explicit protect_command(program& app);

  /// Runs the command and returns its exit code, or returns nullopt if it was not given.
  [[nodiscard]] std::optional<int> run(const coordinator_options& options) const;

private:
  CLI::App* command_;
  std::string source_;
  std::string pcrs_;
};

} // namespace custos::runtime
