#pragma once
// A coordinator's own keys during a rekey (docs/decisions/0053). The active coordinator stores a
// request. Each member then makes a new client key, reports it, and asks the nodes for its grant.

#include "actors/coordinator/rekey/rekey_request.hpp"
#include "adapters/worker/worker.hpp"
#include "cluster/group/roster.hpp"
#include "cluster/rekey/pending_keys.hpp"
#include "runtime/coordinator/coordinator_process.hpp"

#include <future>

namespace custos::runtime {

/// Returns an order with new shared keys for all coordinators. Fails with errc::unavailable until
/// each of them has reported a key for this attempt.
result<protocol::rekey_order>
order_for_coordinators(const coordinator_options& options, const coordinator_identities& identities,
                       const std::vector<cluster::group::roster_entry>& roster,
                       const std::string& attempt);

/// Replaces the keys in the data directory if a grant has arrived. No store may be open.
result<void> install_rekey_grant(const coordinator_options& options,
                                 const cluster::key_vault& vault);

/// One thread uses it. It never waits for the network, except in its destructor.
class rekey_follower {
public:
  explicit rekey_follower(cluster::pending_keys keys) : keys_(std::move(keys)) {}

  /// Call it about once a second while a request is open. It puts the key for the request into
  /// `own`, and returns true once a grant has arrived.
  result<bool> follow(const coordinator::rekey_request& request, cluster::group::roster_entry& own);

private:
  const cluster::pending_keys keys_;
  unsigned looks_ = 0; ///< The number of calls for the current attempt.
  std::future<result<bool>> fetching_;
  worker fetcher_{1};
};

} // namespace custos::runtime
