// custos-load: makes load as a fleet of hosts does, and says what came of it.

#include "adapters/process/exit_codes.hpp"
#include "bench/load/command_line.hpp"
#include "messages/version.hpp"
#include "runtime/program/tls_groups_option.hpp"

#include <csignal>
#include <iostream>

namespace custos::load {
namespace {

int exit_code_of(const error& e) {
  switch (e.code) {
  case errc::invalid_argument:
    return runtime::exit_usage;
  case errc::not_found:
    return runtime::exit_no_input;
  case errc::malformed:
  case errc::too_large:
  case errc::unsupported:
    return runtime::exit_bad_data;
  case errc::unavailable:
    return runtime::exit_unavailable;
  case errc::storage_failure:
    return runtime::exit_cannot_create;
  case errc::cancelled:
    return runtime::exit_failure;
  case errc::unauthenticated:
  case errc::forbidden:
    return runtime::exit_denied;
  default:
    return runtime::exit_internal;
  }
}

int perform(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  CLI::App program("Puts the load of a fleet of hosts on a deployment, to size it. "
                   "bench/load/README.md has the first steps.");
  program.name("custos-load");
  program.require_subcommand(1);
  program.set_version_flag("--version", custos::release_version);
  runtime::add_tls_groups(program, "CUSTOS_LOAD_TLS_GROUPS");
  program.fallthrough();
  std::vector<command> commands;
  add_prepare(program, commands);
  add_host_mixes(program, commands);
  add_get(program, commands);
  add_fan_out(program, commands);
  add_result_commands(program, commands);
  try {
    program.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return program.exit(e) == 0 ? runtime::exit_ok : runtime::exit_usage;
  }
  for (const auto& one : commands) {
    if (!one.app->parsed())
      continue;
    const auto done = one.perform();
    if (done)
      return *done;
    const auto& e = done.failure();
    std::cerr << "custos-load: " << e.field << (e.field.empty() ? "" : ": ") << e.message << "\n";
    return exit_code_of(e);
  }
  return runtime::exit_usage;
}

} // namespace
} // namespace custos::load

int main(int argc, char** argv) try {
  return custos::load::perform(argc, argv);
} catch (const std::exception& e) {
  std::fprintf(stderr, "custos-load: %s\n", e.what());
  return custos::runtime::exit_internal;
}
