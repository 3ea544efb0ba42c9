// The part of a replica that answers a change only when the other members show it too.

#include "cluster/replica/replica.hpp"

#include <utility>

namespace custos::cluster::replica {

void replica::report_applied() {
  if (fault_ || (applied_reported_ == state_.applied_index() && now_ < report_applied_at_))
    return;
  applied_reported_ = state_.applied_index();
  report_applied_at_ = now_ + options_.raft.heartbeat_ms;
  for (const auto& [id, view] : others_)
    send(view.member.info.name, applied_parcel{identity_.self, applied_reported_});
}

void replica::handle(const std::string& peer, const applied_parcel& p) {
  if (view_of(p.from, peer) == nullptr)
    return;
  rollbacks_.note_applied(p.from, p.applied);
  positions_.record(now_, p.from, p.applied, state_.applied_index());
  // The watch on etcd is polled only at each tick, and the sender may be waiting for this node.
  if (core_.uses_store() && p.applied > core_.log().last_index())
    core_.store_changed();
}

void replica::answer_when_visible(raft::log_index index,
                                  std::variant<reply, membership_reply> what) {
  held_.push_back({index, now_ + options_.visibility_timeout_ms, std::move(what)});
}

void replica::release_visible_answers() {
  for (; !held_.empty(); held_.pop_front()) {
    auto& first = held_.front();
    if (now_ >= first.deadline)
      positions_.mark_slow(first.index);
    // A node that is going out of service answers while it still can.
    if (!positions_.have_applied(now_, first.index) && !fault_ && !is_removed())
      return;
    if (auto* const member = std::get_if<membership_reply>(&first.what))
      answer(member->to, std::nullopt, std::move(member->body));
    else
      out_.replies.push_back(std::get<reply>(std::move(first.what)));
  }
}

} // namespace custos::cluster::replica
