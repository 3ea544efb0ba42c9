// custos host list: how every host stands, those that need somebody first.

#include "actors/coordinator/documents/boot_reports.hpp"
#include "adapters/text/printable.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/hosts/host_answers.hpp"

namespace custos::cli {

using coordinator::host_state;

namespace {

struct host_list_arguments {
  bool refused = false;
  bool away = false;
  bool quarantined = false;
  bool boot_problems = false;
};

/// Returns the text for the column WHY, or an empty one if the host reports no problem.
std::string boot_problem_of(const boost::json::object& statuses, const host_state& host) {
  const auto report = coordinator::boot_report_of(statuses, host.host);
  if (!report || (report->comes_back == "yes" && report->problem.empty()))
    return {};
  const std::string answer = report->comes_back == "yes"  ? "would come back, but "
                             : report->comes_back == "no" ? "would not come back: "
                                                          : "may not come back: ";
  return answer + text::printable(report->problem);
}

boost::json::array with_boot_reports(const std::vector<host_state>& hosts,
                                     const boost::json::object& statuses) {
  auto out = coordinator::json_of(hosts);
  for (std::size_t i = 0; i < hosts.size(); ++i)
    if (const auto report = coordinator::boot_report_of(statuses, hosts[i].host))
      out[i].get_object()["boot_check"] = {{"comes_back", report->comes_back},
                                           {"stale_initramfs", report->stale_initramfs},
                                           {"problem", report->problem}};
  return out;
}

result<void> list_states(session& s, const host_list_arguments& a) {
  CUSTOS_TRY(const auto statuses, host_statuses(s));
  auto hosts = known_hosts(s, statuses);
  const bool all = !a.refused && !a.away && !a.quarantined && !a.boot_problems;
  std::erase_if(hosts, [&](const host_state& host) {
    return !all && !(a.refused && host.state == "refused") && !(a.away && host.state == "away") &&
           !(a.quarantined && host.state == "quarantined") &&
           !(a.boot_problems && !boot_problem_of(statuses, host).empty());
  });
  if (s.options().output == "json") {
    s.show(with_boot_reports(hosts, statuses));
    return {};
  }
  for (auto& host : hosts)
    if (const auto problem = boot_problem_of(statuses, host); !problem.empty())
      host.why += (host.why.empty() ? "" : "; ") + problem;
  show_hosts(s, hosts);
  return {};
}

} // namespace

void add_host_list_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "list", "Show how every host stands, those that need somebody first", list_states);
  c->add_flag("--refused", a.refused, "Only hosts that are refused");
  c->add_flag("--away", a.away, "Only hosts that do not answer");
  c->add_flag("--quarantined", a.quarantined, "Only hosts in quarantine");
  c->add_flag("--boot-problems", a.boot_problems,
              "Only hosts on which `custos-host check-boot` found a problem");
}

} // namespace custos::cli
