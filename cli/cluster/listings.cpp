#include "cli/cluster/listings.hpp"

#include "cli/commands.hpp"
#include "messages/protocol/decoded.hpp"

namespace custos::cli {

result<protocol::cluster_report> read_cluster_report(session& s, const std::string& node) {
  return protocol::decoded<protocol::cluster_report>(
      s.ask_node(node, "GET", protocol::cluster_report_path));
}

result<protocol::coordinator_list> read_coordinators(session& s) {
  return protocol::decoded<protocol::coordinator_list>(s.ask("GET", coordinators_route));
}

result<std::vector<protocol::inventory_member>> read_members(session& s,
                                                             const result<std::string>& cluster) {
  return protocol::decoded<std::vector<protocol::inventory_member>>(
      s.ask("GET", below(cluster, "/members")));
}

} // namespace custos::cli
