// custos cluster end-era: stops the servers of another era of the site.

#include "cli/cluster/node_names.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/readable.hpp"

namespace custos::cli {

namespace {

struct end_era_arguments {
  std::string id;
  std::string node;
};

result<boost::json::value> end_era(session& s, const end_era_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  CUSTOS_CHECK(confirm_at_terminal(s, false,
                                   "The servers of cluster " + a.id + " then stop for good, and " +
                                       url + " goes on without their changes."));
  CUSTOS_TRY(auto answer, s.ask_node(url, "DELETE", "/cluster/v1/eras/" + segment(a.id)));
  if (!is_for_people(s))
    return answer;
  return boost::json::value("The era of cluster " + a.id +
                            " has ended. Its servers stop when a host or a login that knows this "
                            "calls them.");
}

} // namespace

void add_end_era_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "end-era", "End another era of this site, whose servers may still run", end_era);
  c->add_option("ID", a.id, "Id of the other cluster, as `custos status` shows it")->required();
  c->add_option("--node", a.node, any_node_help);
}

} // namespace custos::cli
