#include "cluster/replica/rollback_watch.hpp"

#include <algorithm>

namespace custos::cluster::replica {

void rollback_watch::note_applied(raft::replica_id member, raft::log_index applied) {
  auto& known = seen_[member];
  known = std::max(known, applied);
}

raft::log_index rollback_watch::seen_of(raft::replica_id member) const {
  const auto found = seen_.find(member);
  return found == seen_.end() ? 0 : found->second;
}

void rollback_watch::take_report(raft::replica_id member, bool is_leader,
                                 raft::log_index seen_of_self, raft::log_end its_end,
                                 raft::log_index own_last) {
  // A replica applies only entries that are on its disk.
  has_lost_entries_ = has_lost_entries_ || own_last < seen_of_self;
  first_ends_.try_emplace(member, its_end);
  if (is_leader && !leaders_end_)
    leaders_end_ = its_end;
}

raft::log_end rollback_watch::vote_floor(const raft::membership& members,
                                         raft::replica_id self) const {
  if (!has_lost_entries_)
    return {};
  if (leaders_end_)
    return *leaders_end_;
  raft::log_end out;
  for (const auto& one : members) {
    if (one.id == self || one.role != raft::member_role::voter)
      continue;
    const auto found = first_ends_.find(one.id);
    if (found == first_ends_.end())
      return {UINT64_MAX, UINT64_MAX};
    out = std::max(out, found->second);
  }
  return out;
}

} // namespace custos::cluster::replica
