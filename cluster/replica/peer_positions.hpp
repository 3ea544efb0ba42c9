#pragma once
// Tracks how far the other members have applied the log, so that a node can hold back an answer
// until the change is visible on all of them. It is pure, and not thread-safe.

#include "cluster/raft/types.hpp"

#include <map>

namespace custos::cluster::replica {

class peer_positions {
public:
  /// A member counts as away when it has not reported for `silence_ms`.
  explicit peer_positions(raft::milliseconds silence_ms) : silence_ms_(silence_ms) {}

  /// Records a member's report. `own` is the last entry that this node has applied.
  void record(raft::milliseconds now, raft::replica_id id, raft::log_index applied,
              raft::log_index own);
  /// Forgets a member that has left the cluster.
  void forget(raft::replica_id id) { peers_.erase(id); }
  /// Returns whether every member that is neither away nor slow has applied this entry.
  [[nodiscard]] bool have_applied(raft::milliseconds now, raft::log_index index) const;
  /// Marks the members that lack this entry as slow, until they have caught up.
  void mark_slow(raft::log_index index);
  /// Returns whether a member that is still reporting has applied an entry that this node has
  /// lacked for five seconds, or ever since that member's first report.
  [[nodiscard]] bool is_behind(raft::milliseconds now, raft::log_index own) const;

private:
  struct peer {
    raft::milliseconds heard_at = 0;
    raft::log_index applied = 0;
    raft::log_index own = 0; ///< This node's position when the last report arrived.
    bool is_slow = false;
    raft::log_index target = 0;    ///< The oldest reported position that this node had not reached.
    raft::milliseconds due_at = 0; ///< The time by which it should reach `target`.
  };

  raft::milliseconds silence_ms_;
  std::map<raft::replica_id, peer> peers_;
};

} // namespace custos::cluster::replica
