#include "cluster/replica/peer_positions.hpp"

#include <algorithm>

namespace custos::cluster::replica {

void peer_positions::record(raft::milliseconds now, raft::replica_id id, raft::log_index applied,
                            raft::log_index own) {
  auto& known = peers_[id];
  // Under constant load no member ever reaches our current position, so the previous one counts.
  known = {now, applied, own, known.is_slow && applied < known.own};
}

bool peer_positions::have_applied(raft::milliseconds now, raft::log_index index) const {
  return std::ranges::all_of(peers_, [&](const auto& item) {
    const peer& known = item.second;
    return known.applied >= index || known.is_slow || now >= known.heard_at + silence_ms_;
  });
}

void peer_positions::mark_slow(raft::log_index index) {
  for (auto& [id, known] : peers_)
    known.is_slow = known.is_slow || known.applied < index;
}

} // namespace custos::cluster::replica
