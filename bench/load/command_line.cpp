#include "bench/load/command_line.hpp"

#include "adapters/process/exit_codes.hpp"
#include "bench/load/collector.hpp"
#include "bench/load/html_report.hpp"
#include "bench/load/text_report.hpp"

#include <fstream>
#include <iostream>
#include <iterator>
#include <unistd.h>

namespace custos::load {

namespace {

/// Files that are open besides connections.
constexpr std::size_t files_besides = 64;

void add_run_flags(CLI::App& command, run_flags& f) {
  command.add_option("--target", f.targets, "URLs of the servers, separated by commas")
      ->required()
      ->delimiter(',');
  command.add_option("--ca", f.ca, "PEM file: issuer of the servers' certificates");
  auto* const rate =
      command
          .add_option("--rate", f.rate,
                      "Operations a second, started independently of the answers (open loop)")
          ->check(CLI::Range(0.001, 1e6));
  command
      .add_flag(
          "--closed", f.closed,
          "Each client sends its next request after the last answer (closed loop); the default")
      ->excludes(rate);
  command
      .add_flag("--even", f.even, "With --rate: operations at equal instead of random intervals")
      ->needs(rate);
  command.add_option("--seconds", f.seconds, "Length of the measurement")
      ->check(CLI::Range(0.1, 86'400.0))
      ->capture_default_str();
  command
      .add_option("--warm-up", f.warm_up_seconds, "Seconds of the same load before the measurement")
      ->check(CLI::Range(0.0, 3600.0))
      ->capture_default_str();
  command.add_option("--threads", f.threads, "Threads of custos-load")
      ->check(CLI::Range(1U, 64U))
      ->capture_default_str();
  command.add_option("--timeout", f.timeout_s, "Timeout for an answer in seconds")
      ->check(CLI::Range(0.01, 600.0))
      ->capture_default_str();
  command.add_option("--seed", f.seed, "Seed for everything random")->capture_default_str();
  command
      .add_option("--server-pid", f.servers,
                  "Ids of processes on this machine whose processor time and memory are measured")
      ->delimiter(',');
  command.add_option("--json", f.json, "File for the result, to be read by `compare` and `report`");
  command.add_option("--html", f.html, "File for the result as a page with charts");
}

/// With the processes that these have made: workers of nginx are children of its master.
std::vector<pid_t> with_children(std::vector<pid_t> pids) {
  for (std::size_t i = 0; i < pids.size(); ++i) {
    const auto id = std::to_string(pids[i]);
    std::ifstream in("/proc/" + id + "/task/" + id + "/children");
    for (pid_t child = 0; in >> child;)
      if (std::find(pids.begin(), pids.end(), child) == pids.end())
        pids.push_back(child);
  }
  return pids;
}

result<run_options> read_run_flags(const run_flags& f) {
  run_options out;
  bool tls = false;
  for (const auto& url : f.targets) {
    auto to = find_target(url);
    if (!to)
      return field_error(to.failure().code, "--target", to.failure().message);
    tls = tls || to->tls;
    out.targets.push_back(*std::move(to));
  }
  if (tls && f.ca.empty())
    return field_error(errc::invalid_argument, "--ca",
                       "expected a PEM file with the CA of the servers' certificates");
  if (!f.ca.empty()) {
    CUSTOS_TRY(out.trusted_pem, read_file("--ca", f.ca));
    if (const auto read = crypto::certificates_from_pem(as_bytes(out.trusted_pem), anchors_max);
        !read)
      return field_error(errc::malformed, "--ca", f.ca + ": " + read.failure().message);
  }
  if (f.rate > 0)
    out.rate = f.rate;
  out.how = f.even ? spacing::even : spacing::poisson;
  out.seconds = f.seconds;
  out.warm_up_seconds = f.warm_up_seconds;
  out.threads = f.threads;
  out.seed = f.seed;
  out.timeout = std::chrono::milliseconds(static_cast<std::int64_t>(f.timeout_s * 1000));
  for (const auto pid : f.servers)
    if (const auto there = usage_of(pid); !there)
      return field_error(errc::invalid_argument, "--server-pid", there.failure().message);
  out.servers = with_children(f.servers);
  return out;
}

/// Better known before a long run than after it.
result<void> check_writable(const std::string& option, const std::string& name) {
  if (name.empty() || std::ofstream(name, std::ios::app))
    return {};
  return field_error(errc::storage_failure, option, name + " cannot be written");
}

result<int> run_mix(const run_flags& flags, const std::function<result<mix>(run_options&)>& make) {
  CUSTOS_TRY(auto options, read_run_flags(flags));
  CUSTOS_CHECK(check_writable("--json", flags.json));
  CUSTOS_CHECK(check_writable("--html", flags.html));
  CUSTOS_TRY(const auto what, make(options));
  CUSTOS_CHECK(allow_files(what.clients + files_besides));
  CUSTOS_TRY(const auto found,
             run(options, what, ::isatty(STDERR_FILENO) == 1 ? &std::cerr : nullptr));
  std::cout << text_report(found) << std::flush;
  if (!flags.json.empty())
    CUSTOS_CHECK(write_file("--json", flags.json, to_json(found)));
  if (!flags.html.empty())
    CUSTOS_CHECK(write_file("--html", flags.html, html_report(found)));
  return found.count() == 0 ? runtime::exit_failure : runtime::exit_ok;
}

} // namespace

result<std::string> read_file(const std::string& option, const std::string& name) {
  std::ifstream in(name, std::ios::binary);
  std::string out{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  if (!in)
    return field_error(errc::not_found, option, name + " cannot be read");
  return out;
}

result<void> write_file(const std::string& option, const std::string& name, std::string_view text) {
  std::ofstream out(name, std::ios::binary);
  if (!(out << text << std::flush))
    return field_error(errc::storage_failure, option, name + " cannot be written");
  return {};
}

void add_certificate_flags(CLI::App& command, certificate_flags& flags) {
  auto* const certificate =
      command.add_option("--certificate", flags.certificate, "PEM file: client certificate");
  auto* const key = command.add_option("--key", flags.key, "PEM file: its private key");
  certificate->needs(key);
  key->needs(certificate);
}

result<std::optional<client_certificate>> read_certificate(const certificate_flags& flags) {
  if (flags.certificate.empty())
    return std::optional<client_certificate>();
  CUSTOS_TRY(const auto certificate, read_file("--certificate", flags.certificate));
  CUSTOS_TRY(const auto key, read_file("--key", flags.key));
  auto first = crypto::certificates_from_pem(as_bytes(certificate));
  if (!first)
    return field_error(errc::malformed, "--certificate",
                       flags.certificate + ": " + first.failure().message);
  auto read = crypto::private_key_from_pem(as_bytes(key));
  if (!read)
    return field_error(errc::malformed, "--key", flags.key + ": " + read.failure().message);
  return std::optional<client_certificate>({first->front(), *std::move(read)});
}

CLI::App* add_mix(CLI::App& program, std::vector<command>& commands, const std::string& name,
                  const std::string& description, const std::string& examples,
                  std::function<result<mix>(run_options&)> make) {
  auto* const app = program.add_subcommand(name, description);
  app->footer(examples);
  const auto flags = std::make_shared<run_flags>();
  add_run_flags(*app, *flags);
  commands.push_back({app, [flags, make = std::move(make)] { return run_mix(*flags, make); }});
  return app;
}

} // namespace custos::load
