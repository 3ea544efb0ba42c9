#pragma once
// Trust authority clusters as wholes: who belongs to them, whether they serve hosts, and whether
// all nodes have what was configured.
//
// Thread-safe.

#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "actors/coordinator/servers/cluster_view.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json/object.hpp>
#include <map>
#include <mutex>
#include <string>

namespace custos::coordinator {

class authority_clusters {
public:
  /// Both live as long as this.
  authority_clusters(const coordinator_ports& ports, const member_calls& calls)
      : ports_(ports), calls_(calls) {}

  /// Its nodes; errc::unavailable without any.
  [[nodiscard]] result<cluster_nodes> nodes_of(const std::string& cluster) const;
  [[nodiscard]] std::vector<std::string> ids() const;

  struct named_node {
    std::string host; ///< its id; where two clusters have a node of that id, "ID.CLUSTER"
    member at;
  };
  /// Of all clusters, as the contract names them.
  [[nodiscard]] std::vector<named_node> all_nodes() const;

  /// Whether its nodes serve hosts; a cluster without nodes serves nobody.
  async<bool> is_enabled(task_ptr run, std::string cluster) const;
  /// Done when every node that answers does as it should: with what they said.
  async<target_outcomes> enable(task_ptr run, cluster_nodes nodes, bool enabled) const;

  /// Returns a warning for each node that does not confirm that it has every change. `effect` is
  /// what such a node may still do, such as "serve web-1".
  later<std::vector<std::string>> warn_of_missed_nodes(std::string cluster,
                                                       std::string effect) const;
  struct quarantine_outcome {
    bool was_on = false;
    std::vector<std::string> warnings; ///< One for each node that has not confirmed the change.
  };
  /// Puts a host in quarantine, where it gets neither tokens nor keys, or ends that.
  /// Fails with errc::not_found if neither the nodes nor the inventory know the host.
  async<quarantine_outcome> quarantine(task_ptr run, std::string cluster, std::string host, bool on,
                                       protocol::host_decision decision) const;

  /// Asks every node for the state of the cluster, and makes the inventory follow: nodes that
  /// joined are in it then, nodes that left are not, and nodes that moved are where they answer. A
  /// node is only followed to where it shows the certificate that it is known by. It waits for
  /// each node as long as `patience`, or for the configured time if that is zero.
  later<cluster_views> look_at(task_ptr run, std::string cluster,
                               std::chrono::milliseconds patience = {}) const;
  /// The cluster's own id, which ties its services together; empty: no node has told it yet.
  [[nodiscard]] std::string own_id(const std::string& cluster) const;

  struct remediated {
    boost::json::object report;
    target_outcomes nodes;
  };
  /// Brings every node to the newest configuration.
  async<remediated> remediate(task_ptr run, std::string cluster) const;
  /// Everything that was acknowledged is at every node that can be reached, or the answers differ
  /// for `attempts` times.
  later<target_outcomes> bring_up_to_date(task_ptr run, std::string cluster,
                                          unsigned attempts) const;

private:
  void remember_id(const std::string& cluster, const std::string& id) const;
  void follow(const std::string& cluster, const member_changes& changes) const;

  const coordinator_ports& ports_;
  const member_calls& calls_;
  mutable std::mutex mutex_;
  mutable std::map<std::string, std::string> own_ids_; ///< by cluster; ahead of the inventory
};

} // namespace custos::coordinator
