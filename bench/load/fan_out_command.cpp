#include "bench/load/command_line.hpp"
#include "bench/load/mix_fan_out.hpp"

#include <iostream>
#include <unistd.h>

namespace custos::load {

namespace {

constexpr std::size_t fan_out_spare_files = 256;

struct fan_out_flags {
  fan_out_options options;
  certificate_flags certificate;
  std::string password_file;
  std::string management_ca;
};

/// The first line, as the program `custos` reads it.
result<crypto::wiped_text> read_password(const std::string& file) {
  CUSTOS_TRY(const auto text, read_file("--user-password-file", file));
  crypto::wiped_text out(text.substr(0, text.find_first_of("\r\n")));
  if (out.empty())
    return field_error(errc::invalid_argument, "--user-password-file",
                       file + ": expected a password in the first line");
  return out;
}

result<mix> make_fan_out(fan_out_flags f, run_options& run) {
  auto& o = f.options;
  if (run.targets.size() != 1)
    return field_error(errc::invalid_argument, "--target", "expected one coordinator");
  if (f.certificate.certificate.empty() == o.who.user.empty())
    return field_error(errc::invalid_argument, "--user",
                       "expected a user of the coordinator, or --certificate and --key");
  if (o.change && o.callers != 1)
    return field_error(errc::invalid_argument, "--callers",
                       "expected 1 with --change: changes of a cluster come one after another");
  CUSTOS_TRY(o.who.certificate, read_certificate(f.certificate));
  if (!o.who.user.empty()) {
    CUSTOS_TRY(o.who.password, read_password(f.password_file));
  }
  CUSTOS_TRY(o.hosts.fleet.management_ca, read_file("--management-ca", f.management_ca));
  // Each host listens, and has a connection from the coordinator.
  CUSTOS_CHECK(allow_files(std::size_t{2} * o.hosts.fleet.hosts + o.callers + fan_out_spare_files));
  run.warm_up_seconds = 0; // every caller has made a call before the run
  return fan_out_mix(run, std::move(o), ::isatty(STDERR_FILENO) == 1 ? &std::cerr : nullptr);
}

} // namespace

void add_fan_out(CLI::App& program, std::vector<command>& commands) {
  const auto f = std::make_shared<fan_out_flags>();
  f->options.hosts.cluster = "custos-load";
  f->options.hosts.fleet.hosts = 100;
  auto* const app = add_mix(
      program, commands, "fanout",
      "Measure calls of the coordinator to all hosts. The hosts are simulated, listen on loopback "
      "addresses of this machine, and are members of a trusted cluster during the run",
      "Examples:\n"
      "  custos-load fanout --target https://localhost:8443 --ca coordinator.crt \\\n"
      "      --user admin --user-password-file password --management-ca ca.crt --hosts 500\n"
      "  custos-load fanout ... --change --rate 0.5 --seconds 60\n"
      "The coordinator has to run on this machine.",
      [f](run_options& run) { return make_fan_out(*f, run); });
  auto& hosts = f->options.hosts;
  app->add_option("--hosts", hosts.fleet.hosts, "Number of simulated hosts")
      ->check(CLI::Range(1U, 60'000U))
      ->capture_default_str();
  app->add_option("--management-ca", f->management_ca,
                  "PEM file: issuer of the coordinator's client certificate")
      ->required();
  app->add_option("--managers", hosts.fleet.managers, "Common names that this certificate may have")
      ->delimiter(',')
      ->capture_default_str();
  app->add_option("--cluster", hosts.cluster,
                  "Trusted cluster for the hosts; it is created if necessary, and must be empty")
      ->capture_default_str();
  app->add_option("--host-delay", hosts.delay_ms,
                  "Milliseconds that a host takes to answer a request")
      ->check(CLI::Range(0U, 60'000U))
      ->capture_default_str();
  app->add_flag("--change", f->options.change,
                "Change the services of all hosts with each call; by default each call compares "
                "them with the desired state");
  app->add_option("--callers", f->options.callers, "Number of simultaneous calls")
      ->check(CLI::Range(1U, 1000U))
      ->capture_default_str();
  auto* const user = app->add_option("--user", f->options.who.user, "User of the coordinator");
  auto* const password = app->add_option("--user-password-file", f->password_file,
                                         "File with the user's password in its first line");
  user->needs(password);
  password->needs(user);
  add_certificate_flags(*app, f->certificate);
}

} // namespace custos::load
