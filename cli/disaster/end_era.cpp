// custos cluster end-era: stops the servers of another era of the site.

#include "cli/cluster/listings.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

struct end_era_arguments {
  std::string id;
  std::string node;
};

result<boost::json::value> end_era(session& s, const end_era_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  CUSTOS_TRY(const auto status, read_cluster_report(s, url));
  if (!status.ended_eras || !std::ranges::contains(*status.ended_eras, a.id)) {
    CUSTOS_CHECK(require_consent(s, "The servers of cluster " + a.id + " then stop for good, and " +
                                        url + " goes on without their changes."));
    CUSTOS_CHECK(s.ask_node(url, "DELETE", "/cluster/v1/eras/" + segment(a.id)));
    // The login learns the new proof from any later answer.
    [[maybe_unused]] const auto after = read_cluster_report(s, url);
  }
  s.warn("the servers of that era give out keys until a host or a login that knows of its end "
         "calls them. To stop one now, run `custos cluster status --node URL`");
  if (!is_for_people(s))
    return boost::json::value(boost::json::object{{"ended", a.id}});
  return boost::json::value("The era of cluster " + a.id + " has ended.");
}

} // namespace

void add_end_era_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "end-era", "End another era of this site, whose servers may still run", end_era);
  c->add_option("ID", a.id, "Id of the other cluster, as `custos status` shows it")->required();
  c->add_option("--node", a.node, any_node_help);
  add_yes_flag(c);
}

} // namespace custos::cli
