// The part of group_replica that keeps the membership.

#include "cluster/group/group_replica.hpp"
#include "cluster/replica/wire.hpp"

namespace custos::cluster::group {

namespace {

constexpr raft::milliseconds announce_interval_ms = 500;
constexpr raft::milliseconds answers_within_ms = 2000;
constexpr raft::milliseconds lost_after_ms = 10'000;
constexpr raft::log_index caught_up_entries = 32;

} // namespace

bool group_replica::has_heard(raft::replica_id id, raft::milliseconds within) const {
  const auto found = heard_at_.find(id);
  return id == log_.self() || (found != heard_at_.end() && clock_() < found->second + within);
}

std::vector<group_member> group_replica::members() const {
  std::vector<group_member> out;
  out.reserve(known_.size());
  for (const auto& m : known_)
    out.push_back({m.id, read_roster_entry(m.info), m.role == raft::member_role::voter,
                   has_heard(m.id, answers_within_ms)});
  return out;
}

/// The announcements show who is alive, and introduce members that joined during an absence.
void group_replica::follow_members() {
  const auto committed = log_.log().base_at(log_.commit_index());
  if (committed.members_index >= known_index_ && !committed.members->empty()) {
    known_ = *committed.members;
    known_index_ = committed.members_index;
  }
  if (clock_() < announce_at_)
    return;
  announce_at_ = clock_() + announce_interval_ms;
  auto announced = known_;
  for (auto& m : announced)
    if (m.id == log_.self() && own_entry_)
      m.info = write_roster_entry(*own_entry_);
  for (const auto& m : known_)
    if (m.id != log_.self())
      send(m.id, replica::members_parcel{known_index_, replica::encode(announced)});
  if (own_entry_)
    correct_entry(log_.self(), *own_entry_);
  adjust_roles();
}

void group_replica::hear(raft::replica_id from, const replica::members_parcel& parcel) {
  auto announced = replica::decode_members(parcel.members);
  if (!announced)
    return;
  if (const auto* const sender = raft::find_member(*announced, from))
    correct_entry(from, read_roster_entry(sender->info));
  if (parcel.index <= known_index_)
    return;
  known_ = *std::move(announced);
  known_index_ = parcel.index;
}

/// Records a member's new address. A refused change is repeated at the next announcement.
void group_replica::correct_entry(raft::replica_id id, const roster_entry& entry) {
  if (!tenure_ || entry.name.empty())
    return;
  auto wanted = *log_.log().members();
  for (auto& m : wanted) {
    if (m.id != id)
      continue;
    auto corrected = entry;
    corrected.name = read_roster_entry(m.info).name;
    const auto info = write_roster_entry(corrected);
    if (std::exchange(m.info, info) != info)
      static_cast<void>(log_.change_members(std::move(wanted)));
    return;
  }
}

void group_replica::adjust_roles() {
  if (!tenure_ || log_.leader() != log_.self() || clock_() < started_at_ + answers_within_ms)
    return;
  replica::members_seen seen{log_.self(), {}, {}};
  std::set<raft::replica_id> lost;
  const auto& members = *log_.log().members();
  for (const auto& m : members) {
    const auto peer = log_.peers().find(m.id);
    if (has_heard(m.id, answers_within_ms)) {
      seen.alive.insert(m.id);
      if (m.id == log_.self() ||
          (peer != log_.peers().end() && peer->second.match >= m.id &&
           peer->second.match + caught_up_entries >= log_.log().last_index()))
        seen.caught_up.insert(m.id);
    } else if (!has_heard(m.id, lost_after_ms) && clock_() >= started_at_ + lost_after_ms) {
      lost.insert(m.id);
    }
  }
  if (auto next = next_roles(members, seen, lost))
    static_cast<void>(log_.change_members(*std::move(next)));
}

/// No earlier member can have had the id, because it is the index of a future entry.
result<raft::replica_id> group_replica::add_member(const roster_entry& entry) {
  auto wanted = *log_.log().members();
  if (wanted.size() >= coordinators_max)
    return make_error(errc::too_large, "the group has " + std::to_string(coordinators_max) +
                                           " coordinators. Remove one first");
  const auto id = log_.log().last_index() + 1;
  wanted.push_back({id, raft::member_role::standby, write_roster_entry(entry)});
  CUSTOS_CHECK(log_.change_members(std::move(wanted)));
  return id;
}

/// An earlier message proves nothing, because its sender may have stopped since.
bool group_replica::can_spare(raft::replica_id id, raft::milliseconds asked_at) const {
  auto others = *log_.log().members();
  std::erase_if(others, [id](const raft::member& m) { return m.id == id; });
  const auto answering = std::ranges::count_if(others, [&](const raft::member& m) {
    const auto heard = heard_at_.find(m.id);
    return m.role == raft::member_role::voter &&
           (m.id == log_.self() || (heard != heard_at_.end() && heard->second > asked_at));
  });
  return log_.uses_store() || 2 * static_cast<std::size_t>(answering) > raft::voters_of(others);
}

result<void> group_replica::remove_member(raft::replica_id id, raft::milliseconds asked_at) {
  auto wanted = *log_.log().members();
  std::erase_if(wanted, [id](const raft::member& m) { return m.id == id; });
  // On etcd, a coordinator without a vote can be active, and it may be the last one.
  if (log_.uses_store() && raft::voters_of(wanted) == 0)
    wanted = replica::with_role(std::move(wanted), log_.self(), raft::member_role::voter);
  if (!can_spare(id, asked_at))
    return make_error(errc::invalid_argument,
                      "too few coordinators would answer afterwards. First start or remove the "
                      "ones that do not answer");
  CUSTOS_CHECK(log_.change_members(std::move(wanted)));
  return {};
}

} // namespace custos::cluster::group
