#pragma once
// Nodes and hosts of the inventory on the wire. Pure.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "adapters/json/json.hpp"

#include <boost/json/fwd.hpp>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// Members `url` ("https://host:port") and `certificate` (PEM): where a node or host is, and how it
/// is known.
result<void> read_place(json::object& spec, member& m);

/// Reads the request that creates a cluster.
result<cluster_info> read_cluster(std::string_view body);

struct added_members {
  std::vector<member> members;
  bool many = false; ///< the request had the form {"members": [...]}
};
/// Reads the request that adds one member, or a list of members, to `cluster`.
result<added_members> read_members(std::string_view body, const std::string& cluster);

/// Reads the request that gives the member `id` of `cluster` a new address and certificate.
result<member> read_changed_member(std::string_view body, std::string cluster, std::string id);

/// Returns, for each member of a cluster of this type, whether it can be reached, its status, and
/// since when it is silent. A status that cannot be read is left out, with the reason in `message`.
/// `silent_since` returns unix seconds, or 0 for a member that answers.
boost::json::object
statuses_of(cluster_type type, const target_outcomes& outcomes,
            const std::function<std::int64_t(const std::string& member)>& silent_since);

/// Fails, naming `field`, unless the text is https://host:port or protocol::outbound_url.
result<void> check_member_url(std::string_view text, const std::string& field);

} // namespace custos::coordinator
