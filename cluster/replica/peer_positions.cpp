#include "cluster/replica/peer_positions.hpp"

#include <algorithm>

namespace custos::cluster::replica {

namespace {

constexpr raft::milliseconds lag_ms_max = 5000;

} // namespace

void peer_positions::record(raft::milliseconds now, raft::replica_id id, raft::log_index applied,
                            raft::log_index own) {
  const auto [at, is_first] = peers_.try_emplace(id);
  auto& known = at->second;
  if (own >= known.target || applied < known.target) {
    known.target = applied;
    known.due_at = is_first ? now : now + lag_ms_max;
  }
  // Under constant load no member ever reaches our current position, so the previous one counts.
  known.is_slow = known.is_slow && applied < known.own;
  known.heard_at = now;
  known.applied = applied;
  known.own = own;
}

bool peer_positions::is_behind(raft::milliseconds now, raft::log_index own) const {
  return std::ranges::any_of(peers_, [&](const auto& item) {
    const peer& known = item.second;
    return own < known.target && now >= known.due_at && now < known.heard_at + lag_ms_max;
  });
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
