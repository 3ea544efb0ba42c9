#pragma once
// Finds out from the other members whether this replica has lost entries that it had acknowledged,
// as after a return to a snapshot, and for whom it may then vote. It is pure, and not thread-safe.

#include "cluster/raft/types.hpp"

#include <map>
#include <optional>

namespace custos::cluster::replica {

/// The last entry that each member is known to have applied.
using applied_by_member = std::map<raft::replica_id, raft::log_index>;

class rollback_watch {
public:
  /// `seen` is what an earlier process has stored.
  explicit rollback_watch(applied_by_member seen) : seen_(std::move(seen)) {}

  void note_applied(raft::replica_id member, raft::log_index applied);
  void forget(raft::replica_id member) { seen_.erase(member); }
  [[nodiscard]] const applied_by_member& seen() const { return seen_; }
  /// Returns the last entry that the member is known to have applied, or 0.
  [[nodiscard]] raft::log_index seen_of(raft::replica_id member) const;

  /// Takes a member's report: how far it has seen this replica get, and where its own log ends.
  void take_report(raft::replica_id member, bool is_leader, raft::log_index seen_of_self,
                   raft::log_end its_end, raft::log_index own_last);

  /// Returns the shortest log for which this replica may vote. After a loss, no log will do until
  /// a leader or all other voters have reported theirs.
  [[nodiscard]] raft::log_end vote_floor(const raft::membership& members,
                                         raft::replica_id self) const;

private:
  applied_by_member seen_;
  bool has_lost_entries_ = false;
  std::map<raft::replica_id, raft::log_end> first_ends_; ///< From each member's first report.
  std::optional<raft::log_end> leaders_end_;             ///< From the first report of a leader.
};

} // namespace custos::cluster::replica
