#pragma once
// Keeps the services of a trusted cluster equal to the nodes of the trust authority cluster that it
// follows, and sends them to each host until that host has them. A cluster that follows no nodes
// gets the same for the hosts that missed `custos services use`.
//
// Only the coordinator actor uses it.

#include "actors/coordinator/servers/authority_clusters.hpp"
#include "actors/coordinator/services/trusted_clusters.hpp"

#include <map>
#include <set>
#include <string>

namespace custos::coordinator {

class node_following {
public:
  /// The arguments must outlive this object.
  node_following(const coordinator_ports& ports, const authority_clusters& authorities,
                 const trusted_clusters& trusted)
      : ports_(ports), authorities_(authorities), trusted_(trusted) {}

  /// Makes `cluster` follow `authority` and sends the services to its hosts. Returns each host's
  /// answer. Fails if the authority has no node with a CA in the inventory.
  async<target_outcomes> begin(task_ptr run, std::string cluster, std::string authority) const;
  /// Ends the following and the catching up, and leaves the services as they are.
  result<void> end(const std::string& cluster) const;
  /// Looks for changed nodes, and updates the hosts that are not known to be current. Does nothing
  /// while an earlier call for the cluster is running.
  later<void> catch_up(std::string cluster) const;

private:
  struct progress {
    bool is_running = false;
    desired_services sent;
    std::set<std::string> current_hosts; ///< These hosts have confirmed `sent`.
    std::string last_failure;            ///< A failure that repeats is audited only once.
  };

  async<> update_services(std::string cluster, std::string authority) const;
  async<> update_hosts(std::string cluster, progress& state) const;

  const coordinator_ports& ports_;
  const authority_clusters& authorities_;
  const trusted_clusters& trusted_;
  mutable std::map<std::string, progress> progress_;
};

} // namespace custos::coordinator
