// custos host list: how every host stands, those that need somebody first.

#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_pages.hpp"

#include <iostream>
#include <map>

namespace custos::cli {

namespace {

struct host_list_arguments {
  bool refused = false;
  bool away = false;
  bool quarantined = false;
  bool boot_problems = false;
  bool firmware = false;
  std::uint32_t limit = 0;
  std::vector<std::string> with, without;
  bool unknown = false;
};

result<host_selection> selection_of(const host_list_arguments& a) {
  host_selection out{{}, a.boot_problems, a.limit == 0 ? SIZE_MAX : a.limit};
  for (const auto& [is_given, state] : {std::pair{a.refused, "refused"}, std::pair{a.away, "away"},
                                        std::pair{a.quarantined, "quarantined"}})
    if (is_given)
      out.states.emplace_back(state);
  CUSTOS_TRY(out.boot, attestation::read_boot_filter(a.with, a.without, "--"));
  out.only_unknown_boots = a.unknown;
  return out;
}

void show_by_firmware(const std::vector<coordinator::host_state>& hosts) {
  std::map<std::string, std::vector<std::string>> groups;
  for (const auto& host : hosts)
    groups[host.firmware.empty() ? "unknown, because no node has accepted the last boot"
                                 : host.firmware]
        .push_back(host.host);
  for (const auto& [firmware, names] : groups)
    std::cout << text::printable(firmware) << ": " << names.size()
              << (names.size() == 1 ? " host\n  " : " hosts\n  ")
              << text::printable(text::joined(names)) << "\n";
}

result<void> list_states(session& s, const host_list_arguments& a) {
  CUSTOS_TRY(const auto wanted, selection_of(a));
  CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_TRY(const auto listed, read_hosts(s, wanted));
  std::vector<coordinator::host_state> hosts(listed.begin(), listed.end());
  if (s.options().output == "json") {
    auto out = coordinator::json_of(hosts);
    for (std::size_t i = 0; i < listed.size(); ++i)
      if (const auto& report = listed[i].boot_check)
        out[i].get_object()["boot_check"] = {{"comes_back", report->comes_back},
                                             {"stale_initramfs", report->stale_initramfs},
                                             {"problem", report->problem}};
    s.show(out);
    return {};
  }
  for (std::size_t i = 0; i < listed.size(); ++i)
    if (const auto problem = boot_problem_of(listed[i]); !problem.empty())
      hosts[i].why += (hosts[i].why.empty() ? "" : "; ") + problem;
  if (a.firmware)
    show_by_firmware(hosts);
  else
    show_hosts(s, hosts);
  return {};
}

} // namespace

void add_host_list_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "list", "List all hosts with their state; those that need attention come first",
      list_states);
  c->add_flag("--refused", a.refused, "Only hosts that are refused");
  c->add_flag("--away", a.away, "Only hosts that do not answer");
  c->add_flag("--quarantined", a.quarantined, "Only hosts in quarantine");
  c->add_flag("--boot-problems", a.boot_problems,
              "Only hosts on which `custos-host check-boot` found a problem");
  c->add_flag("--firmware", a.firmware, "Group the hosts by the firmware that they run");
  c->add_option(
       "--with", a.with,
       "Only hosts that run this, such as kernel=6.1.0-18 or argument=apparmor=0. `custos "
       "host show` lists the facts; give words of a label, or 8 or more digits of a digest")
      ->type_name("FACT=VALUE")
      ->allow_extra_args(false);
  c->add_option("--without", a.without, "Only hosts that do not run this; both can be repeated")
      ->type_name("FACT=VALUE")
      ->allow_extra_args(false);
  c->add_flag("--unknown", a.unknown,
              "Only hosts whose boot is unknown, or that --with and --without cannot judge");
  add_number(c, "--limit", a.limit, 0, 1'000'000, "Show only this many hosts; 0: all");
}

} // namespace custos::cli
