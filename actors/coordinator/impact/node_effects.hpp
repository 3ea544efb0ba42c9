#pragma once
// Reads the nodes' pages of affected hosts. Several nodes may know a host, and the one that has its
// newest verdict decides.

#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "messages/protocol/impact/impact.hpp"

#include <map>

namespace custos::coordinator {

/// Awaits `work` and stores its value, so that work of different types can run together.
template <class T>
later<bool> store_in(T& into, later<T> work) {
  into = co_await std::move(work);
  co_return true;
}

/// For each node, in the order of cluster_nodes::all(), this has all its pages as one.
using node_effects = std::vector<result<protocol::effects_page>>;

/// Reads all pages from each node. A node's error has the code errc::invalid_argument if it refuses
/// the request itself. Every other message begins with the node's id.
later<node_effects> read_effects(cluster_nodes nodes, http::call first);

/// Returns the effect on each host, as the node with its newest verdict has it. The pointers refer
/// to `effects`. `verdicts` must come from all_judged_hosts() with the same nodes.
std::map<std::string, const protocol::host_effect*> newest_effects(const node_effects& effects,
                                                                   const standing_list& verdicts);

/// Returns the unmatched names from the first node that has answered.
std::vector<protocol::unmatched_name> unmatched_of(const node_effects& effects);

/// Adds the reason of each node that has not answered, unless `reasons` has one for that node.
void add_failures(std::vector<std::string>& reasons, const node_effects& effects);

} // namespace custos::coordinator
