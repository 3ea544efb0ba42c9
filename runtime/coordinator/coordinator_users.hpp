#pragma once
// Users of a coordinator that does not run: how the first one comes to be, and a way back in for
// whoever has lost all others.

#include "messages/error.hpp"
#include "runtime/program/program.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::runtime {

/// custos-coordinator user add | set-password.
class offline_user_commands {
public:
  explicit offline_user_commands(program& app);
  /// The exit code of the command that was given, if one was.
  std::optional<int> run(const std::string& data_dir);

private:
  [[nodiscard]] result<void> change(const std::string& data_dir) const;

  CLI::App* add_ = nullptr;
  CLI::App* set_password_ = nullptr;
  std::string name_;
  std::vector<std::string> roles_;
  std::string password_file_;
  bool yes_ = false;
};

} // namespace custos::runtime
