#include "cluster/log/replicated_log.hpp"

#include <limits>

namespace custos::cluster {

namespace {

/// The core gets the store's entries as if this member were its leader.
constexpr raft::replica_id store_as_leader = std::numeric_limits<raft::replica_id>::max();
/// This command ends an embedded era. No state machine's command begins with its first byte.
constexpr std::string_view closing_command = "\xff"
                                             "move";

bool closes_era(const raft::entry& entry) {
  return entry.kind == raft::entry_kind::command && is_closing_command(*entry.command);
}

raft::entry first_entry_of(std::uint64_t era) {
  return {era << term_bits_in_era, raft::entry_kind::nothing, nullptr, nullptr};
}

error log_is_moving() {
  return make_error(errc::unavailable, "the log is moving to etcd");
}

} // namespace

bool is_closing_command(byte_view command) {
  return as_text(command) == closing_command;
}

replicated_log::replicated_log(raft::replica_id self, const raft::options& options,
                               raft::recovered_state recovered, std::uint64_t seed,
                               raft::milliseconds now)
    : options_(options), seed_(seed), now_(now), position_(decode_position(recovered.anchor)),
      delivered_(recovered.applied), core_(self, options, std::move(recovered), seed, now),
      era_seen_(era()), lease_(self), era_seen_at_(now) {
  if (!uses_store() || position_.era != era())
    return;
  feed({}, core_.term()); // All entries that came from the store are committed.
  undelivered_.push_back(position_);
}

void replicated_log::set_pre_vote(bool on) {
  pre_vote_ = on;
  core_.set_pre_vote(on);
}

void replicated_log::tick(raft::milliseconds now) {
  now_ = std::max(now_, now);
  if (uses_store())
    send_heartbeats();
  else if (era_of(log().last_term()) == era()) // Only a log that has all earlier eras may lead.
    core_.tick(now);
}

void replicated_log::receive(raft::milliseconds now, raft::replica_id from, raft::message m) {
  now_ = std::max(now_, now);
  const auto sender_era = era_of(raft::term_of(m));
  if (from == store_as_leader || (uses_store() && sender_era < era()))
    return;
  // Any message of a later era begins that era here, even a pre-vote, which changes no term.
  if (sender_era > era())
    core_.receive(now, from, raft::append_response{.term = raft::term_of(m)});
  notice_era();
  if (sender_era % 2 == 0)
    return core_.receive(now, from, std::move(m));
  if (sender_era != era())
    return;
  if (const auto* const heartbeat = std::get_if<raft::append_response>(&m))
    hear(from, *heartbeat);
  else if (auto* const record = std::get_if<raft::append_request>(&m))
    hear(from, std::move(*record));
  else if (std::holds_alternative<raft::timeout_now>(m))
    lease_.hurry(now_);
}

/// Entries after the closing command are discarded, so nothing may rely on them.
bool replicated_log::is_closing() const {
  // A leader appends nothing but the first entry of its term after that command.
  for (auto i = log().last_index(); i > std::max(delivered_, log().base().index); --i)
    if (log().at(i).kind != raft::entry_kind::nothing)
      return closes_era(log().at(i)) && era_of(log().at(i).term) == era();
  return false;
}

result<raft::position> replicated_log::propose(raft::bytes_ptr command) {
  if (!uses_store())
    return is_closing() ? log_is_moving() : core_.propose(std::move(command));
  if (command->size() > options_.command_bytes_max)
    return make_error(errc::too_large, "the command is too large for the log");
  return enqueue({core_.term(), raft::entry_kind::command, std::move(command), nullptr});
}

result<raft::position> replicated_log::change_members(raft::membership wanted) {
  if (!uses_store())
    return is_closing() ? log_is_moving() : core_.change_members(std::move(wanted));
  if (members_basis_)
    return make_error(errc::revision_conflict, "the last change of the membership has not ended");
  if (wanted.size() > raft::members_max || raft::voters_of(wanted) == 0)
    return field_error(errc::invalid_argument, "members",
                       "expected one voter or more, and at most " +
                           std::to_string(raft::members_max) + " members");
  CUSTOS_TRY(const auto at, enqueue({core_.term(), raft::entry_kind::members, nullptr,
                                     std::make_shared<const raft::membership>(std::move(wanted))}));
  members_basis_ = log().members_index();
  return at;
}

result<void> replicated_log::transfer(raft::replica_id to) {
  if (!uses_store())
    return core_.transfer(to);
  if (leader() != self())
    return make_error(errc::unavailable, "this replica is not the leader");
  if (to == self() || !raft::is_voter(*log().members(), to))
    return field_error(errc::invalid_argument, "to", "expected another voter");
  lease_.abstain(now_);
  out_.messages.push_back({to, raft::timeout_now{core_.term()}});
  return {};
}

result<void> replicated_log::read(std::uint64_t token) {
  if (!uses_store())
    return is_closing() ? log_is_moving() : core_.read(token);
  if (problem_)
    return *problem_;
  if (reads_.size() >= options_.reads_waiting_max)
    return make_error(errc::overloaded, "too many reads are waiting");
  reads_.push_back(token);
  return {};
}

void replicated_log::provide(raft::log_index index, raft::bytes_ptr data) {
  if (!uses_store())
    return core_.provide(index, std::move(data));
  auto job = std::exchange(next_snapshot_, std::nullopt);
  if (!job || job->at.index != index)
    return;
  job->state.data = std::move(data);
  is_saving_snapshot_ = true;
  out_.jobs.emplace_back(*std::move(job));
}

// ---- eras ---------------------------------------------------------------------------------------

result<void> replicated_log::move(const log_move& wanted) {
  if (wanted.recovers)
    return recover(wanted.to_etcd);
  if (wanted.to_etcd == uses_store())
    return {};
  if (!wanted.to_etcd)
    CUSTOS_CHECK(enqueue(first_entry_of(era() + 1)));
  else if (!is_closing())
    CUSTOS_CHECK(core_.propose(std::make_shared<const bytes>(to_bytes(closing_command))));
  return {};
}

result<void> replicated_log::recover(bool to_store) {
  const auto refused = [](const char* why) { return make_error(errc::revision_conflict, why); };
  if (!uses_store() || (!problem_ && !write_failure_))
    return refused("the log has no problem here, so there is nothing to recover from");
  if (position_.era != era() || furthest_peer_index() > position_.index)
    return refused("another member has later changes. Recover there, after starting it if needed");
  if (!has_heard_peers())
    return make_error(errc::unavailable, "the other members have not been heard yet");
  if (!raft::is_voter(*log().members(), self()))
    return refused("this member is a standby. Recover on a voter");
  begin_era(to_store ? next_store_era(era()) : era() + 1);
  return {};
}

/// Appends committed entries to the core's log.
void replicated_log::feed(std::vector<raft::entry> entries, raft::term_number term) {
  const auto last = log().last_index();
  raft::append_request request{term, last, log().last_term(), last + entries.size(), 0, {}};
  request.entries = std::move(entries);
  core_.receive(now_, store_as_leader, std::move(request));
}

void replicated_log::begin_era(std::uint64_t next) {
  const auto first = first_entry_of(next);
  feed({first}, first.term);
  notice_era();
  position_ = first_position(next, log().last_index());
  undelivered_.push_back(position_);
}

/// Forgets everything that belongs to the previous era, if a new one has begun.
void replicated_log::notice_era() {
  if (std::exchange(era_seen_, era()) == era())
    return;
  era_seen_at_ = now_;
  drop_queue();
  out_.dropped_proposals = true;
  end_reads(std::nullopt);
  for (const auto token : std::exchange(reads_, {}))
    out_.reads.push_back({token, std::nullopt});
  peers_.clear();
  undelivered_.clear();
  problem_ = fork_ = write_failure_ = std::nullopt;
  snapshot_seen_.reset();
  next_snapshot_.reset();
  lease_.observe(now_, {});
  must_read_ = true;
}

/// Lets a member that has the closing command begin the era without a snapshot.
void replicated_log::commit_closing_command(raft::log_index index, raft::term_number term) {
  if (index > log().base().index && log().term_at(index) == term && era_of(term) + 1 == era() &&
      closes_era(log().at(index)))
    core_.receive(now_, store_as_leader,
                  raft::append_request{core_.term(), index, term, index, 0, {}});
}

/// If the closing command was delivered, cuts the log after it, begins the next era, and returns
/// true. The writes in `taken` must then be discarded.
bool replicated_log::end_embedded_era(raft::actions& taken) {
  for (auto at = taken.deliveries.begin(); at != taken.deliveries.end(); ++at) {
    auto* const delivered = std::get_if<raft::delivered_entry>(&*at);
    if (delivered == nullptr || !closes_era(delivered->what))
      continue;
    const auto last = delivered->index;
    const auto next = era_of(delivered->what.term) + 1;
    delivered->what = {delivered->what.term, raft::entry_kind::nothing, nullptr, nullptr};
    if (era() > next || era_of(log().last_term()) >= next)
      continue; // This member is catching up with a move that has long ended.
    taken.deliveries.erase(at + 1, taken.deliveries.end());
    raft::recovered_state cut{{log().at(last).term, 0}, log().base(), {}, last, {}};
    for (auto i = cut.base.index + 1; i <= last; ++i)
      cut.entries.push_back(log().at(i));
    // The leader takes the lease first, because a takeover would interrupt the coordinators' API.
    if (core_.role() == raft::role::leader)
      lease_.hurry(now_);
    core_ = raft::core(self(), options_, std::move(cut), seed_, now_);
    core_.set_pre_vote(pre_vote_);
    begin_era(next);
    return true;
  }
  return false;
}

void replicated_log::note_deliveries(const raft::actions& taken) {
  if (!taken.deliveries.empty()) {
    const auto* const entry = std::get_if<raft::delivered_entry>(&taken.deliveries.back());
    delivered_ = entry != nullptr ? entry->index
                                  : std::get<raft::snapshot_ptr>(taken.deliveries.back())->at.index;
  }
  for (; !undelivered_.empty() && undelivered_.front().index <= delivered_;
       undelivered_.pop_front())
    delivered_position_ = undelivered_.front();
}

log_actions replicated_log::take(bool can_write) {
  const bool was_closing = is_closing();
  auto taken = core_.take(can_write);
  if (end_embedded_era(taken)) {
    taken.writes = core_.take(can_write).writes;
  }
  if (was_closing) // The store may have later entries than the embedded log.
    for (auto& read : taken.reads)
      read.index.reset();
  note_deliveries(taken);
  std::erase_if(taken.messages,
                [this](const auto& m) { return uses_store() || m.to == store_as_leader; });
  if (position_.era != 0)
    for (auto& write : taken.writes)
      write.anchor = encode(position_);
  start_jobs();
  auto out = std::exchange(out_, {});
  out.writes = std::move(taken.writes);
  out.deliveries = std::move(taken.deliveries);
  out.wants_snapshot = uses_store() ? out.wants_snapshot : taken.wants_snapshot;
  std::ranges::move(taken.messages, std::back_inserter(out.messages));
  std::ranges::move(taken.reads, std::back_inserter(out.reads));
  return out;
}

raft::replica_id replicated_log::leader() const {
  if (uses_store())
    return lease_.holder(now_);
  return core_.leader() == store_as_leader ? 0 : core_.leader();
}

raft::role replicated_log::role() const {
  return uses_store() && leader() == self() ? raft::role::leader : core_.role();
}

raft::term_number replicated_log::term() const {
  return uses_store() ? lease_.term() : core_.term() - (era() << term_bits_in_era);
}

result<void> replicated_log::adopt(synced& found) {
  if (const auto& state = found.snapshot) {
    if (position_.era != era() && delivered_ >= found.reached.first) {
      fault_ = make_error(errc::corrupted,
                          "the log was recovered from a member that lacked the entries from " +
                              std::to_string(found.reached.first) + " on, which this one has");
      return *fault_;
    }
    core_.receive(
        now_, store_as_leader,
        raft::snapshot_chunk{core_.term(), state->at, state->data->size(), 0, *state->data});
    if (log().base().index != state->at.index)
      return make_error(errc::unavailable, "the snapshot in etcd cannot be installed yet");
  } else if (!found.entries.empty()) {
    const auto term = found.entries.back().term;
    const bool was_leader = leader() == self();
    feed(std::move(found.entries), term);
    // The leader calls the first election, because a takeover would interrupt the coordinators'
    // API.
    if (was_leader && !uses_store())
      core_.receive(now_, store_as_leader, raft::timeout_now{term});
  } else {
    return {};
  }
  position_ = found.reached;
  undelivered_.push_back(position_);
  return {};
}

} // namespace custos::cluster
