#include "runtime/program/child_process.hpp"

#include "runtime/program/demo_machine.hpp"

namespace custos::runtime {

result<void> systemctl(std::vector<std::string> arguments) {
  std::string line = "systemctl";
  for (const auto& word : arguments)
    line += " " + word;
  if (this_demo_machine() != nullptr) // The demo must never reach the real services.
    arguments.insert(arguments.begin(), {"/bin/sh", machine_path("/systemctl")});
  else
    arguments.insert(arguments.begin(), "systemctl");
  CUSTOS_TRY(const bool succeeded, run_program(std::move(arguments)));
  if (!succeeded)
    return make_error(errc::unavailable, "`" + line + "` failed. `journalctl -e` shows the cause");
  return {};
}

} // namespace custos::runtime
