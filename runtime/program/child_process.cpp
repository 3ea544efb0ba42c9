#include "runtime/program/child_process.hpp"

#include "runtime/program/demo_machine.hpp"

#include <cerrno>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

namespace custos::runtime {

result<bool> run_program(std::vector<std::string> words) {
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (auto& word : words)
    arguments.push_back(word.data());
  arguments.push_back(nullptr);
  pid_t child = 0;
  if (::posix_spawnp(&child, arguments.front(), nullptr, nullptr, arguments.data(), environ) != 0)
    return make_error(errc::unavailable,
                      words.front() + " cannot be run. Check that it is installed");
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return status == 0;
}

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
