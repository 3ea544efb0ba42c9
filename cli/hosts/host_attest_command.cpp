#include "cli/hosts/host_attest_command.hpp"

#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"

#include <set>

namespace custos::cli {

namespace {

struct attest_arguments {
  std::vector<std::string> hosts;
  bool all = false;
};

result<std::set<std::string>> hosts_to_attest(session& s, const attest_arguments& a) {
  std::set<std::string> out(a.hosts.begin(), a.hosts.end());
  if (!a.all)
    return out;
  CUSTOS_TRY(const auto members, read_members(s, cluster_path(s, cluster_kind::trusted)));
  for (const auto& member : members)
    out.insert(member.id);
  return out;
}

/// A host that does not answer keeps no other from attesting.
result<void> attest_hosts(session& s, const attest_arguments& a) {
  if (a.hosts.empty() && !a.all)
    return field_error(errc::invalid_argument, "--all", "expected the ids of hosts, or --all");
  CUSTOS_TRY(const auto path, trusted_hosts(s));
  CUSTOS_TRY(const auto hosts, hosts_to_attest(s, a));
  std::size_t failed = 0;
  for (const auto& host : hosts) {
    const auto answer = s.ask("POST", path + "/" + segment(host) + "/attest");
    if (answer) {
      s.show(*answer);
      continue;
    }
    if (a.hosts.size() == 1 || !s.refused_by_server())
      return answer.failure();
    ++failed;
    warn(host + ": " + answer.failure().message);
  }
  if (is_for_people(s) && !s.options().as_task) {
    CUSTOS_TRY(auto states, known_hosts(s));
    std::erase_if(states, [&hosts](const auto& state) { return !hosts.contains(state.host); });
    show_hosts(s, states);
  }
  if (failed == 0)
    return {};
  return make_error(errc::attestation_failed, std::to_string(failed) + " of " +
                                                  std::to_string(hosts.size()) +
                                                  " hosts could not be asked to attest");
}

} // namespace

void add_host_attest_command(command_set& commands, CLI::App* group) {
  const auto [c, a] =
      commands.command(group, "attest", "Make hosts attest again now", attest_hosts);
  auto* const hosts = c->add_option("host", a.hosts, "Ids of the hosts");
  c->add_flag("--all", a.all, "All hosts of the trusted cluster, one after the other")
      ->excludes(hosts);
}

} // namespace custos::cli
