#pragma once
// The commands `custos-coordinator join` and `separate`, for a coordinator that is not running.

#include "runtime/coordinator/coordinator_process.hpp"

namespace custos::runtime {

class offline_group_commands {
public:
  explicit offline_group_commands(program& app);
  /// Returns the exit code of the command, or nullopt if none of them was given.
  [[nodiscard]] std::optional<int> run(const coordinator_options& options) const;

private:
  CLI::App* join_;
  CLI::App* separate_;
  std::string url_;
};

} // namespace custos::runtime
