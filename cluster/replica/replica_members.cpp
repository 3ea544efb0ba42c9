#include "cluster/replica/replica.hpp"
#include "messages/causes.hpp"

#include <utility>

namespace custos::cluster::replica {

using raft::member_role;
using raft::membership;

namespace {

/// The member that says it has this name.
std::optional<known_member> named(const membership& members, const std::string& name) {
  const auto known = known_members(members);
  const auto* const found = find_by_name(known, name);
  return found == nullptr ? std::nullopt : std::optional(*found);
}

bool is_only_voter(const membership& members, raft::replica_id id) {
  return raft::is_voter(members, id) && raft::voters_of(members) == 1;
}

/// A removal is refused this long before its caller gives up, so that the reason arrives.
constexpr milliseconds removal_refusal_lead_ms = 2000;

/// Returns the name of a silent voter if those that answer would be no majority without `leaving`.
std::optional<std::string> missing_voter(const membership& members, raft::replica_id leaving,
                                         const members_seen& seen) {
  std::vector<std::string> silent;
  std::size_t answering = 0;
  for (const auto& m : known_members(members)) {
    if (m.id == leaving || m.role != member_role::voter)
      continue;
    if (m.id == seen.leader || seen.alive.contains(m.id))
      ++answering;
    else
      silent.push_back(m.info.name);
  }
  return silent.empty() || answering > silent.size() ? std::nullopt : std::optional(silent.front());
}

} // namespace

void replica::drop_member_changes() {
  // Who asked asks the next leader; what is done already is found to be done.
  member_changes_.clear();
}

members_seen replica::seen() const {
  members_seen out;
  out.leader = identity_.self;
  const auto last = core_.log().last_index();
  for (const auto& [id, p] : core_.peers()) {
    if (now_ - p.heard >= options_.raft.election_ms)
      continue;
    out.alive.insert(id);
    if (p.match + options_.raft.promotion_lag_max >= last)
      out.caught_up.insert(id);
  }
  return out;
}

void replica::drive_membership() {
  if (!leads())
    return;
  // What is granted when nobody waits for it any more surprises.
  std::erase_if(member_changes_,
                [&](const member_change_request& w) { return now_ >= w.deadline; });
  // One change at a time, and the next when the last is committed.
  while (!member_changes_.empty() && core_.log().members_index() <= core_.commit_index()) {
    // Answering may end the leadership and with it the changes.
    const auto first = member_changes_.front();
    if (drive(first) == progress::waits)
      return;
    if (!member_changes_.empty())
      member_changes_.pop_front();
  }
  if (!member_changes_.empty() || core_.transferring() ||
      core_.log().members_index() > core_.commit_index())
    return;
  if (auto next = next_membership(*core_.log().members(), seen()))
    static_cast<void>(core_.change_members(*std::move(next)).ok()); // refused: the next tick
}

replica::progress replica::drive(const member_change_request& w) {
  const auto& present = *core_.log().members();
  switch (w.change.action) {
  case member_action::add:
  case member_action::replace:
    return drive_add(w, present);
  case member_action::remove:
    return drive_remove(w, present);
  case member_action::update:
    return drive_update(w, present);
  }
  return refuse(w.from, make_error(errc::unsupported, "a change that this node does not know"));
}

replica::progress replica::refuse(const asker& from, error why) {
  answer(from, std::move(why));
  return progress::done;
}

replica::progress replica::confirm(const asker& from, raft::replica_id id) {
  const auto& members = *core_.log().members();
  auto body = encode(membership_answer{id, members});
  // A node that has removed itself is about to stop, and would miss a later answer.
  if (!from.peer.empty() && !named(members, from.peer))
    answer(from, std::nullopt, std::move(body));
  else
    answer_when_visible(core_.log().members_index(), membership_reply{from, std::move(body)});
  return progress::done;
}

/// When every member has the membership on its disk, and not only a majority of the voters.
replica::progress replica::confirm_when_all_know(const asker& from, raft::replica_id id) {
  const auto alive = seen().alive;
  bool all_know = true;
  for (const auto& m : known_members(*core_.log().members())) {
    if (m.id == identity_.self || core_.peers().at(m.id).match >= core_.log().members_index())
      continue;
    if (!alive.contains(m.id))
      return refuse(from, member_away(m.info.name));
    all_know = false;
  }
  return all_know ? confirm(from, id) : progress::waits;
}

/// The change is made, or waits for what stands in its way, or is refused.
replica::progress replica::change_to(const asker& from, membership wanted) {
  const auto changed = core_.change_members(std::move(wanted));
  if (changed || changed.failure().code == errc::unavailable ||
      changed.failure().code == errc::revision_conflict)
    return progress::waits;
  return refuse(from, changed.failure());
}

replica::progress replica::drive_add(const member_change_request& w, const membership& present) {
  const auto& info = w.change.info;
  if (const auto before = named(present, info.name)) {
    if (before->info.certificates == info.certificates)
      return confirm(w.from, before->id);
    if (w.change.action == member_action::replace)
      return drive_remove(w, present);
    return refuse(w.from, field_error(errc::already_exists, "node_name",
                                      "expected a name that no node of the cluster has. If the "
                                      "server of that name is lost, run `custos server remove " +
                                          info.name + "` first"));
  }
  // Where the entry comes to lie names the replica: no other one ever gets that number.
  auto wanted = present;
  wanted.push_back({core_.log().last_index() + 1, member_role::standby, write_member_info(info)});
  return change_to(w.from, std::move(wanted));
}

replica::progress replica::drive_remove(const member_change_request& w, const membership& present) {
  const auto leaving = named(present, w.change.info.name);
  if (!leaving)
    return confirm(w.from, 0);
  if (is_only_voter(present, leaving->id)) {
    // On etcd, the leader itself may be the one without a vote.
    const auto next = leaving->id != identity_.self
                          ? std::optional(identity_.self)
                          : successor(present, seen(), member_role::standby);
    if (!next)
      return refuse(w.from, field_error(errc::invalid_argument, "node",
                                        "expected another node that can take over: this is the "
                                        "only one that votes"));
    return change_to(w.from, with_role(present, *next, member_role::voter));
  }
  if (const auto needed = missing_voter(present, leaving->id, seen());
      needed && !core_.uses_store()) {
    if (now_ + removal_refusal_lead_ms < w.deadline)
      return progress::waits; // It may only be slow.
    return refuse(w.from,
                  make_error(errc::revision_conflict,
                             "without " + leaving->info.name +
                                 " the cluster would have no majority, because " + *needed +
                                 " does not answer. Start or remove " + *needed + " first"));
  }
  if (leaving->id == identity_.self) {
    // The next leader finishes it: this one would not learn that it is committed.
    step_down();
    return progress::waits;
  }
  auto wanted = present;
  std::erase_if(wanted, [&](const raft::member& m) { return m.id == leaving->id; });
  return change_to(w.from, std::move(wanted));
}

replica::progress replica::drive_update(const member_change_request& w, const membership& present) {
  const auto before = named(present, w.change.info.name);
  if (!before)
    return refuse(w.from, no_such_object("node", "there is no node of that name"));
  const bool renews = w.change.info.certificates.size() > 1;
  if (before->info == w.change.info)
    return renews ? confirm_when_all_know(w.from, before->id) : confirm(w.from, before->id);
  auto wanted = present;
  for (auto& m : wanted)
    if (m.id == before->id)
      m.info = write_member_info(w.change.info);
  return change_to(w.from, std::move(wanted));
}

} // namespace custos::cluster::replica
