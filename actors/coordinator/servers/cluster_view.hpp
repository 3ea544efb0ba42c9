#pragma once
// What the nodes of a trust authority cluster say of it, and what follows: which nodes belong into
// the inventory, and whether all have one configuration. A node is asked, not trusted to keep a
// form. Pure.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/status/health.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace custos::coordinator {

/// The answer of a node to GET /cluster/v1/status.
struct cluster_view {
  std::string cluster_id;
  std::string node; ///< its name in the cluster
  /// It follows a leader, or leads: only then does it know who belongs to the cluster.
  bool current = false;
  std::string problem; ///< why it is out of service; empty: it is not
  std::uint64_t committed = 0;
  std::uint64_t revision = 0;
  std::string fingerprint;
  std::uint64_t common_version = 0; ///< what all members can read; 0: an earlier release
  struct listed {
    std::string node;
    std::string url;     ///< empty: it has not said where its API is
    std::string problem; ///< what this node has against it, such as its clock
  };
  std::vector<listed> members;
};
/// Nothing, if it was no good answer.
std::optional<cluster_view> cluster_view_of(const target_outcome& o);

/// By id in the inventory.
using cluster_views = std::map<std::string, cluster_view, std::less<>>;
cluster_views cluster_views_of(const target_outcomes& outcomes);

/// The id that all views agree on; empty if there is none.
std::string cluster_id_of(const cluster_views& views);

/// What the inventory lacks of the cluster's members, and what it has that is none.
struct member_changes {
  std::vector<member> added;
  std::vector<member> removed;
  /// Those that do not answer, where the others say that they are. Nobody has proved it yet.
  std::vector<member> moved = {};
  [[nodiscard]] bool empty() const { return added.empty() && removed.empty() && moved.empty(); }
  [[nodiscard]] std::string text() const; ///< "added n4; removed n2; moved n3"
};
/// By the newest view of a node that is current; nothing changes without one. A member is a node of
/// the cluster if it says so itself, or has the node's URL, or its name as id. A node that is new
/// is known by the same certificate authority as the one that told of it.
member_changes changes_of(const std::vector<member>& known, const cluster_views& views);
/// Of members that moved, those that proved it: `found` is what is said where they should be, by
/// nodes of the cluster with that id.
std::vector<member> proved(const std::vector<member>& moved, const cluster_views& found,
                           std::string_view cluster_id);

/// The answer of a remediation: {"health", "details", "revision", "fingerprint", "nodes"}.
/// `before`: as the nodes were found; `after`: their answers to GET /config/v1/status once they had
/// caught up.
boost::json::object remediation_of(const cluster_views& before, const target_outcomes& after);
/// Whether all that answered have one revision: else the answers are of different moments.
bool of_one_revision(const target_outcomes& after);

} // namespace custos::coordinator
