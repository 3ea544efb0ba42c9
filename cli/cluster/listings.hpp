#pragma once
// Reads the lists of a site's servers and members. Each function fails if its call does.

#include "cli/session.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/coordinator_list.hpp"
#include "messages/protocol/inventory_lists.hpp"

namespace custos::cli {

inline const std::string coordinators_route = "/api/custos/v1/coordinators";

/// Returns the cluster as the node with this name or URL sees it.
result<protocol::cluster_report> read_cluster_report(session& s, const std::string& node);

/// Returns the coordinators of the site.
result<protocol::coordinator_list> read_coordinators(session& s);

/// Returns the nodes or hosts that the inventory has for the cluster at this path.
result<std::vector<protocol::inventory_member>> read_members(session& s,
                                                             const result<std::string>& cluster);

} // namespace custos::cli
