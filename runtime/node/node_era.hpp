#pragma once
// A node's era. It names it in every answer, exchanges proofs with the other nodes, and takes the
// node out of service when a proof ends it (docs/decisions/0066). Thread-safe.

#include "actors/gateway/node_ports.hpp"
#include "cluster/secrets/cluster_keys.hpp"
#include "messages/protocol/era/era_memory.hpp"
#include "runtime/node/node_cluster.hpp"

namespace custos::runtime {

class node_era {
public:
  /// `pool` and `cluster` must outlive the result, and `pool` must stop before it is destroyed.
  static result<std::unique_ptr<node_era>> open(const std::filesystem::path& data_dir,
                                                const cluster::cluster_keys& keys,
                                                http::io_pool& pool, node_cluster& cluster);

  /// Returns a handler that learns the proofs in a request before it calls `rest`.
  http::handler around(http::handler rest);
  /// Exchanges proofs with the other nodes now, and again while there is news or one is away.
  void keep_exchanging();

  [[nodiscard]] gateway::era_view view() const;
  /// Ends another era of the site. Fails if `id` is this node's own, or cannot be stored.
  result<void> end_other(const std::string& id);

private:
  node_era(const std::filesystem::path& data_dir, const cluster::cluster_keys& keys,
           http::io_pool& pool, node_cluster& cluster);
  void learn(std::string_view header);
  /// Signs the node's own era, with whatever `more` adds to it.
  result<void> update(const protocol::era_facts& more = {});
  /// Returns the proofs for an answer. A node that missed a rekey needs the earlier signatures too.
  [[nodiscard]] std::string proofs(bool with_former_signers) const;
  void exchange();

  const std::string id_;
  const crypto::key ca_key_;
  const std::string signer_;
  http::io_pool& pool_;
  node_cluster& cluster_;
  protocol::era_memory memory_;
  std::shared_ptr<http::client> client_;
  std::atomic<std::uint64_t> updated_at_ = 0; ///< memory_.changes() as of the last update.
  std::atomic<bool> has_news_ = true;         ///< Some node may lack a proof.
  std::atomic<bool> has_begun_ = false;

  mutable std::mutex mutex_; ///< This guards what follows.
  std::string proofs_;
  std::shared_ptr<void> timer_;
};

} // namespace custos::runtime
