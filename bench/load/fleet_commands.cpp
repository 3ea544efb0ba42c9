#include "adapters/process/exit_codes.hpp"
#include "bench/load/command_line.hpp"
#include "bench/load/figures.hpp"
#include "bench/load/mix_hosts.hpp"

#include <iostream>
#include <thread>
#include <unistd.h>

namespace custos::load {

namespace {

struct prepare_flags {
  std::string folder;
  std::size_t hosts = 1000;
  std::string ak = "p256";
  std::string names = "load";
};

/// What an administrator has to do before nodes trust these hosts.
std::string next_steps(const prepare_flags& f) {
  return counted(f.hosts, "host") + " in " + f.folder +
         ". Nodes trust them after this, which only a test cluster should:\n"
         "  custos trust add-ca " +
         f.names + "-tpms --file " + f.folder +
         "/ek-ca.pem\n"
         "  custos image export --event-log " +
         f.folder + "/event-log.bin --name " + f.names +
         "-image --image-version 1 --out image.json\n"
         "  custos image import image.json\n";
}

result<int> prepare(const prepare_flags& f) {
  fleet_options o;
  o.hosts = f.hosts;
  CUSTOS_TRY(o.ak, ak_kind_of(f.ak));
  o.names = f.names;
  o.now = unix_now();
  o.threads = std::max(1U, std::thread::hardware_concurrency());
  const bool terminal = ::isatty(STDERR_FILENO) == 1;
  o.progress = [&f, terminal](std::size_t made) {
    if (terminal && made % 1000 == 0)
      std::cerr << grouped(made) << " of " << grouped(f.hosts) << " hosts are made\n";
  };
  CUSTOS_CHECK(fleet::make(f.folder, o));
  std::cout << next_steps(f);
  return runtime::exit_ok;
}

struct host_flags {
  std::string folder;
  std::size_t hosts = 0;
  host_options options;
  day_options day;
  bool again = false;
};

result<host_options> open_fleet(const host_flags& f, const run_options& run) {
  for (const auto& t : run.targets)
    if (!t.tls)
      return field_error(errc::invalid_argument, "--target",
                         t.url + ": expected an https:// URL, hosts prove their keys with TLS");
  fleet_use use;
  use.cluster = run.trusted_pem;
  use.now = unix_now();
  if (f.hosts != 0)
    use.hosts_max = f.hosts;
  use.threads = std::max(1U, std::thread::hardware_concurrency());
  auto opened = fleet::open(f.folder, use);
  if (!opened)
    return field_error(opened.failure().code, "--fleet", opened.failure().message);
  auto out = f.options;
  out.hosts = std::make_shared<fleet>(*std::move(opened));
  if (const auto there = out.hosts->hosts().size(); there < f.hosts)
    return field_error(errc::invalid_argument, "--hosts",
                       "the fleet has " + counted(there, "host") + ", expected at most that many");
  return out;
}

using flags_ptr = std::shared_ptr<host_flags>;
using mix_maker = std::function<mix(const run_options&, host_options, const host_flags&)>;

enum class keys : std::uint8_t { none, optional, required };

/// A mix of virtual hosts with what all of them take; gives its flags for more.
std::pair<CLI::App*, flags_ptr> add_host_mix(CLI::App& program, std::vector<command>& commands,
                                             const std::string& name, const std::string& text,
                                             const std::string& more, keys k, mix_maker make) {
  const auto f = std::make_shared<host_flags>();
  const std::string provider = k == keys::none ? "" : " --provider disks";
  auto* const app = add_mix(program, commands, name, text,
                            "Example:\n  custos-load " + name +
                                " --fleet /tmp/fleet --target https://node1.example --ca ca.crt" +
                                provider + more,
                            [f, make = std::move(make)](run_options& run) -> result<mix> {
                              CUSTOS_TRY(auto hosts, open_fleet(*f, run));
                              return make(run, std::move(hosts), *f);
                            });
  app->add_option("--fleet", f->folder, "Folder that `custos-load prepare` created")->required();
  app->add_option("--hosts", f->hosts, "Number of hosts of the fleet to use; default: all")
      ->check(CLI::Range(std::size_t{1}, fleet_hosts_max));
  if (k != keys::none)
    app->add_option("--provider", f->options.provider, "Key provider from which the hosts get keys")
        ->required(k == keys::required);
  return {app, f};
}

void add_reconnect(const std::pair<CLI::App*, flags_ptr>& to) {
  to.first->add_flag("--reconnect", to.second->options.reconnect,
                     "Open a new connection for each operation");
}

void add_update(const std::pair<CLI::App*, flags_ptr>& to) {
  to.first->add_flag("--update", to.second->options.update,
                     "Give each host an initrd of its own first, which it announces. The image "
                     "needs an update rule");
}

} // namespace

void add_prepare(CLI::App& program, std::vector<command>& commands) {
  const auto f = std::make_shared<prepare_flags>();
  auto* const app = program.add_subcommand(
      "prepare",
      "Create a fleet: hosts with software TPMs, certificates of a test CA, and a boot log");
  app->footer("Example:\n  custos-load prepare --fleet /tmp/fleet --hosts 2000");
  app->add_option("--fleet", f->folder, "Folder to create")->required();
  app->add_option("--hosts", f->hosts, "Number of hosts")
      ->check(CLI::Range(std::size_t{1}, fleet_hosts_max))
      ->capture_default_str();
  app->add_option("--ak", f->ak, "Algorithm of the attestation keys")
      ->check(CLI::IsMember({"p256", "rsa2048"}))
      ->capture_default_str();
  app->add_option("--names", f->names, "Prefix of the hosts' names")->capture_default_str();
  commands.push_back({app, [f] { return prepare(*f); }});
}

void add_host_mixes(CLI::App& program, std::vector<command>& commands) {
  add_reconnect(add_host_mix(
      program, commands, "enrol", "Certify attestation keys", "", keys::none,
      [](const auto& run, auto o, const auto&) { return enrol_mix(run, std::move(o)); }));
  const auto attest = add_host_mix(
      program, commands, "attest", "Attest: challenge, quote, token", " --rate 500", keys::none,
      [](const auto& run, auto o, const auto&) { return attest_mix(run, std::move(o)); });
  add_reconnect(attest);
  add_update(attest);
  const auto keys_of = add_host_mix(
      program, commands, "keys", "Get keys for attested hosts", " --rate 1000", keys::required,
      [](const auto& run, auto o, const auto&) { return keys_mix(run, std::move(o)); });
  add_reconnect(keys_of);
  keys_of.first
      ->add_option("--decrypt", keys_of.second->options.decrypt_percent,
                   "Percentage of calls that open an existing key; the others create one")
      ->check(CLI::Range(0U, 100U))
      ->capture_default_str();
  const auto storm = add_host_mix(program, commands, "reboot-storm",
                                  "Boot all hosts at once: connection, attestation, key of the "
                                  "disk. Ends when every host has its key",
                                  "", keys::optional, [](const auto& run, auto o, const auto& f) {
                                    return storm_mix(run, std::move(o), f.again);
                                  });
  storm.first->get_option("--seconds")->default_val("600"); // at most
  storm.first->add_flag(
      "--again", storm.second->again,
      "Boot each host again once it has its key, to measure the sustainable rate");
  storm.first->add_flag("--cold", storm.second->options.cold,
                        "Do not contact the nodes before the storm. Hosts enrol during it if they "
                        "have to, and ask for a new key");
  add_update(storm);
  add_host_mix(
      program, commands, "idle",
      "Keep connections idle for --seconds, then send a request on each, to measure their memory",
      "", keys::none,
      [](const auto& run, auto o, const auto&) { return idle_mix(run, std::move(o)); });
  const auto day = add_host_mix(
      program, commands, "day",
      "Replay hours of a fleet within --seconds: renewed tokens, reboots, mounted disks",
      " --seconds 60", keys::optional,
      [](const auto& run, auto o, const auto& f) { return day_mix(run, std::move(o), f.day); });
  day.first->add_option("--hours", day.second->day.hours, "Hours that are replayed")
      ->check(CLI::Range(0.1, 1000.0))
      ->capture_default_str();
  day.first->add_option("--reboots", day.second->day.reboots, "Reboots of each host in these hours")
      ->check(CLI::Range(0.0, 1000.0))
      ->capture_default_str();
  day.first
      ->add_option("--mounts", day.second->day.mounts, "Keys that each host needs in these hours")
      ->check(CLI::Range(0.0, 1e5))
      ->capture_default_str();
}

} // namespace custos::load
