// custos demo: hands over to the demonstration that is installed beside the programs (demo/).

#include "cli/session.hpp"

#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <unistd.h>

namespace custos::cli {

namespace fs = std::filesystem;

namespace {

/// Returns only if the demonstration cannot be run.
error become_demo(bool keep) {
  std::error_code failed;
  const auto own = fs::read_symlink("/proc/self/exe", failed);
  if (failed)
    return make_error(errc::internal, "/proc/self/exe: " + failed.message());
  const auto programs = own.parent_path();
  const auto demo = programs.parent_path() / "libexec" / "custos" / "demo";
  if (!fs::exists(demo, failed))
    return make_error(errc::unavailable,
                      "the demonstration is not installed: expected it at " + demo.string());
  std::string path = demo.string();
  std::string binaries = "--binaries=" + programs.string();
  std::string last = "--keep";
  const std::array<char*, 4> arguments{path.data(), binaries.data(), keep ? last.data() : nullptr,
                                       nullptr};
  ::execv(path.c_str(), arguments.data());
  const int cause = errno;
  if (cause == ENOENT) // the file is there: it is its interpreter that is not
    return make_error(errc::unavailable, "the demonstration needs Python: apt install python3");
  return make_error(errc::unavailable,
                    path + ": " + std::error_code(cause, std::generic_category()).message());
}

result<void> run_demo(session&, const bool& keep) {
  return become_demo(keep);
}

} // namespace

void add_demo_command(command_set& commands) {
  const auto [c, keep] = commands.command(commands.root(), "demo",
                                          "Demonstrate on this machine how a host gets its key, "
                                          "and how it is refused after booting another kernel",
                                          run_demo);
  c->add_flag("--keep", keep, "Keep everything running until Control-C, and print commands to try");
}

} // namespace custos::cli
