#pragma once
// Hosts as the nodes of a trust authority cluster judged them. Each node knows those that came to
// it: here they are put together, and of each host the newest verdict counts.

#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "actors/gateway/serving/host_standings.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace custos::coordinator {

/// When a node last judged this host; 0: never.
std::int64_t judged_at(const boost::json::object& host);

/// A list of hosts that is sorted by id and has each of them once.
using standing_list = std::vector<gateway::standing_row>;

/// Merges two lists. A host that is in both keeps its newer verdict, and its `last_attested` and
/// `failed_since` become those of the newest authentic verdicts in either list.
standing_list merge_standings(standing_list a, standing_list b);
/// Returns null if the list does not have the host.
const gateway::standing_row* find_standing(const standing_list& list, std::string_view host);

/// Each host as the node saw it that judged it last.
class newest_hosts {
public:
  void add(const std::string& node, boost::json::object host, std::int64_t at);
  [[nodiscard]] const std::map<std::string, std::pair<std::int64_t, boost::json::object>>&
  all() const {
    return seen_;
  }
  /// Returns whether a node has accepted the host after the node that now refuses its boot last
  /// did.
  [[nodiscard]] bool has_outdated_change(const std::string& host) const;
  /// Returns a host that was added from the answers about it alone, or an empty object. Its
  /// `last_accepted` is the newest of all nodes, and a refused boot is compared with that.
  [[nodiscard]] boost::json::object completed(const std::string& host) const;

private:
  struct acceptance {
    std::int64_t at = 0;
    std::string node;
    bool has_lapsed = false;
    boost::json::value boot; ///< This is a past_boot. Lists and earlier releases have none.
  };
  std::int64_t lost_until_ = 0;                   ///< The latest of all entries.
  std::map<std::string, acceptance> acceptances_; ///< The newest one of each host.
  std::map<std::string, std::pair<std::int64_t, boost::json::object>> seen_;
};

/// No node had an answer: the first reason.
error nobody_knows(const target_outcomes& outcomes);
/// Nodes that gave no answer, and why.
boost::json::array silent_nodes(const target_outcomes& outcomes);
/// What all nodes answered, if any did.
async<target_outcomes> ask_knowing(const cluster_nodes& nodes, http::call asked);

/// Fetches the boots of these refused hosts, and returns their verdicts as
/// newest_hosts::completed() has them. It leaves out a host if a node does not answer for it, and
/// soon stops asking then.
later<std::map<std::string, host_verdict>> compared_refusals(cluster_nodes nodes,
                                                             std::vector<std::string> hosts);

/// `limit` hosts of each node, behind the id `after`; fewer are the last.
async<protocol::host_page> judged_hosts(const cluster_nodes& nodes, std::string limit,
                                        std::string after);

/// All hosts that one node knows, or an error: never a part of them. `parameters` go to the node,
/// and begin with an ampersand.
async<gateway::standings_page> judged_by(cluster_nodes node, std::string parameters = {});

struct all_verdicts {
  standing_list hosts; ///< `source` is the index of the node that has the newest verdict.
  std::vector<std::string> missing; ///< nodes that gave no answer, and why
  cluster_nodes answering = {};
};
/// All pages. A node that is silent is waited for once, not for each page.
later<all_verdicts> all_judged_hosts(cluster_nodes nodes, std::string parameters = {});

/// Returns whether one node's answer about a host rests on a later verdict than another's. Both
/// have `at`, and may have the members of boot_order.hpp.
bool is_later_answer(const boost::json::object& answer, const boost::json::object& than);

} // namespace custos::coordinator
