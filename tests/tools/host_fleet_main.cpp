// A fleet of simulated hosts behind real TLS sockets, for tests and benchmarks of the coordinator:
// thousands in one process, each with an address, a certificate and a configuration of its own, and
// each as sick as it is told to be. It says "ready PORT" on standard output, then reads one command
// a line from standard input and answers each with one line, "ok ..." or "error ...". It ends with
// its input.

#include "bench/load/hosts/fleet.hpp"

#include <CLI/CLI.hpp>
#include <csignal>
#include <fstream>
#include <future>
#include <iostream>
#include <iterator>
#include <sys/resource.h>
#include <thread>

namespace custos::host_fleet {
namespace {

constexpr const char* commands =
    R"(commands, one a line; HOSTS is "all" or numbers from 0 as 3,10-19:
  behave HOSTS NAME [NUMBER] [on=METHOD] [times=N]   from now on; behaviour.hpp has the names
  report HOSTS     JSON: what each is configured with, and what it was asked for
  connect PORT     outbound hosts connect to the coordinator at this port of 127.0.0.1
  forget HOSTS     begins the report anew
  wipe HOSTS       they lose their configuration)";

constexpr rlim_t files_besides = 64;

struct settings {
  fleet_options fleet;
  std::string management_ca;
  std::string members;
};

result<std::string> read_file(const std::string& name) {
  std::ifstream in(name, std::ios::binary);
  std::string out{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  if (!in)
    return field_error(errc::io_failure, name, "cannot be read");
  return out;
}

/// A listener and a connection for each host.
result<void> raise_file_limit(std::uint32_t hosts) {
  const rlim_t wanted = 2 * rlim_t{hosts} + files_besides;
  rlimit now{};
  ::getrlimit(RLIMIT_NOFILE, &now);
  if (now.rlim_cur >= wanted)
    return {};
  now.rlim_cur = std::min(now.rlim_max, wanted);
  if (now.rlim_cur < wanted || ::setrlimit(RLIMIT_NOFILE, &now) != 0)
    return make_error(errc::unavailable, "expected a limit of " + std::to_string(wanted) +
                                             " open files (ulimit -Hn), it is " +
                                             std::to_string(now.rlim_max));
  return {};
}

int fail(const error& e) {
  std::cerr << "host-fleet: " << e.field << (e.field.empty() ? "" : ": ") << e.message << "\n";
  return 69;
}

/// On the fleet's thread, which owns the hosts.
result<std::string> perform(fleet& hosts, const std::string& line) {
  std::promise<result<std::string>> said;
  hosts.post([&] { said.set_value(hosts.perform(line)); });
  return said.get_future().get();
}

int run(settings given) {
  auto ca = read_file(given.management_ca);
  if (!ca)
    return fail(ca.failure());
  given.fleet.management_ca = *std::move(ca);
  if (const auto enough = raise_file_limit(given.fleet.hosts); !enough)
    return fail(enough.failure());
  const auto hosts = fleet::create(given.fleet);
  if (!hosts)
    return fail(hosts.failure());
  if (!given.members.empty())
    if (std::ofstream out(given.members); !(out << (*hosts)->members() << std::flush))
      return fail(field_error(errc::io_failure, given.members, "cannot be written"));
  std::thread serving([&] { (*hosts)->run(); });
  std::cout << "ready " << (*hosts)->port() << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    const auto said = perform(**hosts, line);
    std::cout << (said ? "ok " + *said : "error " + said.failure().message) << std::endl;
  }
  (*hosts)->stop();
  serving.join();
  return 0;
}

int start(int argc, char** argv) {
  CLI::App app("Simulated hosts of a trusted cluster, behind real TLS sockets.");
  app.footer(commands);
  settings given;
  app.add_option("--hosts", given.fleet.hosts, "Number of hosts");
  app.add_option("--port", given.fleet.port, "Port of all hosts, on 127.1.x.y; 0: any free port");
  app.add_option("--management-ca", given.management_ca,
                 "PEM file: issuer of certificates that may configure the hosts")
      ->required();
  app.add_option("--managers", given.fleet.managers,
                 "Common names that these certificates may have");
  app.add_option("--members", given.members,
                 "File to write: the hosts in the form of the coordinator's inventory");
  app.add_option("--event-log", given.fleet.event_log, "Boot log that every host sends");
  app.add_flag("--outbound", given.fleet.is_outbound, "The hosts connect to the coordinator");
  CLI11_PARSE(app, argc, argv);
  std::signal(SIGPIPE, SIG_IGN);
  return run(std::move(given));
}

} // namespace
} // namespace custos::host_fleet

int main(int argc, char** argv) try { return custos::host_fleet::start(argc, argv); } catch (...) {
  return 1;
}
