// The part of replicated_log that runs while a store orders the log.

#include "adapters/octets/octets.hpp"
#include "cluster/log/replicated_log.hpp"

namespace custos::cluster {

namespace {

constexpr raft::milliseconds store_read_interval_ms = 500;
constexpr raft::milliseconds store_retry_ms = 100;
/// A member that has just started waits this long for the others before it writes, because only
/// they can show that the store has been rolled back.
constexpr raft::milliseconds peer_wait_ms = 2000;
constexpr raft::milliseconds write_failure_shown_ms = 10'000;
/// A full store still answers reads, so an idle member tests writing. A lasting failure is found
/// again before it is no longer shown.
constexpr raft::milliseconds write_check_interval_ms = write_failure_shown_ms / 2;
constexpr raft::milliseconds snapshot_retry_ms = 5000;
constexpr raft::milliseconds voter_delay_ms = 300;
constexpr raft::milliseconds standby_delay_ms = 1000;
constexpr std::size_t queued_entries_max = 16384;
constexpr std::size_t shared_records_max = 16;
constexpr std::size_t record_bytes_usual = 192U << 10U;
/// A large state is saved less often, so that snapshots do not outweigh the entries.
constexpr std::size_t snapshot_bytes_per_entry = 256;

std::uint64_t short_hash(const chain_position& position) {
  return decode_number(byte_view(position.hash).first(8));
}

} // namespace

std::optional<error> replicated_log::trouble() const {
  if (problem_ || now_ >= write_failed_at_ + write_failure_shown_ms)
    return problem_;
  return write_failure_;
}

result<raft::position> replicated_log::enqueue(raft::entry entry) {
  if (problem_)
    return *problem_;
  if (queue_.size() >= queued_entries_max)
    return make_error(errc::overloaded, "too many changes are waiting for etcd");
  if (!queue_.empty() && queue_.back().term != core_.term())
    return make_error(errc::unavailable, "the log is moving out of etcd");
  queue_.push_back(std::move(entry));
  return raft::position{log().last_index() + queue_.size(), core_.term()};
}

void replicated_log::drop_queue() {
  out_.dropped_proposals = out_.dropped_proposals || !queue_.empty();
  queue_.clear();
  members_basis_.reset();
}

void replicated_log::end_reads(std::optional<raft::log_index> index) {
  if (sync_)
    for (const auto token : std::exchange(sync_->reads, {}))
      out_.reads.push_back({token, index});
}

// ---- the other members --------------------------------------------------------------------------

/// A heartbeat has the end of the sender's log in `match`, part of its hash in `round`, and the
/// last entry of the previous era in `hint` and `hint_term`.
void replicated_log::send_heartbeats() {
  if (now_ < heartbeat_at_)
    return;
  heartbeat_at_ = now_ + options_.heartbeat_ms;
  raft::append_response heartbeat{.term = core_.term(), .round = short_hash(position_)};
  if (position_.era == era()) {
    heartbeat.match = position_.index;
    heartbeat.hint = position_.first - 1;
    heartbeat.hint_term = log().term_at(heartbeat.hint).value_or(0);
  }
  const auto& members = *log().members();
  std::erase_if(peers_,
                [&](const auto& p) { return raft::find_member(members, p.first) == nullptr; });
  for (const auto& member : members)
    if (member.id != self())
      out_.messages.push_back({member.id, heartbeat});
}

void replicated_log::hear(raft::replica_id from, const raft::append_response& heartbeat) {
  auto& peer = peers_[from];
  peer.heard = now_;
  peer.match = heartbeat.match;
  if (position_.era != era())
    commit_closing_command(heartbeat.hint, heartbeat.hint_term);
  if (position_.era == era() && peer.match == position_.index &&
      heartbeat.round != short_hash(position_))
    problem_ = fork_ = log_refusal("etcd has given the members different entries up to " +
                                   std::to_string(position_.index));
}

/// Sends a record that the store has accepted to the other members, so that all write their copies
/// at the same time. Two more entries have the positions before and after it. Earlier releases
/// ignore the message, and read the store.
void replicated_log::share_record(const synced& appended) {
  std::size_t size = 0;
  for (const auto& one : appended.entries)
    size += one.command ? one.command->size() : 0;
  if (size > record_bytes_usual || appended.entries.size() > options_.entries_per_message_max ||
      appended.entries.back().term != core_.term())
    return;
  raft::append_request record{.term = core_.term(), .entries = appended.entries};
  for (const auto& at : {position_, appended.reached})
    record.entries.push_back({core_.term(), raft::entry_kind::command,
                              std::make_shared<const bytes>(encode(at)), nullptr});
  for (const auto& member : *log().members())
    if (member.id != self())
      out_.messages.push_back({member.id, record});
}

void replicated_log::hear(raft::replica_id from, raft::append_request record) {
  if (shared_.size() < shared_records_max && record.entries.size() > 2 &&
      raft::find_member(*log().members(), from) != nullptr)
    shared_.push_back(std::move(record));
  adopt_shared_records();
}

/// Appends the shared records that continue this member's log exactly. The others are dropped,
/// because the store has them too.
void replicated_log::adopt_shared_records() {
  for (; !sync_ && !shared_.empty(); shared_.pop_front()) {
    auto& entries = shared_.front().entries;
    const auto before = entries[entries.size() - 2].command;
    const auto after = entries.back().command;
    entries.resize(entries.size() - 2);
    if (problem_ || position_.era != era() || !before || !after || *before != encode(position_))
      continue;
    const auto reached = decode_position(*after);
    if (reached.era != era() || reached.index != position_.index + entries.size())
      continue;
    feed(std::move(entries), core_.term());
    if (log().last_index() != reached.index)
      continue;
    position_ = reached;
    undelivered_.push_back(position_);
  }
}

bool replicated_log::has_heard_peers() const {
  return now_ >= era_seen_at_ + peer_wait_ms ||
         std::ranges::all_of(*log().members(), [this](const raft::member& m) {
           return m.id == self() || peers_.contains(m.id);
         });
}

raft::log_index replicated_log::furthest_peer_index() const {
  raft::log_index out = 0;
  for (const auto& [id, peer] : peers_)
    out = std::max(out, peer.match);
  return out;
}

// ---- jobs ---------------------------------------------------------------------------------------

void replicated_log::start_jobs() {
  const auto* const own = raft::find_member(*log().members(), self());
  const bool is_refused = problem_ && problem_->check == log_refused_check;
  const bool may_lead = uses_store() && !fault() && !is_refused && own != nullptr &&
                        position_.era == era() && has_heard_peers();
  if (uses_store() && !has_heard_peers())
    lease_.postpone(now_);
  const bool votes = own != nullptr && own->role == raft::member_role::voter;
  if (auto job = lease_.next_job(now_, era(), may_lead, votes ? voter_delay_ms : standby_delay_ms))
    out_.jobs.emplace_back(*job);
  if (!uses_store() || fault())
    return;
  start_sync();
  want_snapshot();
}

void replicated_log::start_sync() {
  if (sync_ || (problem_ && now_ < read_at_))
    return;
  if (members_basis_ && members_basis_ != log().members_index()) {
    std::erase_if(queue_, [](const auto& e) { return e.kind == raft::entry_kind::members; });
    members_basis_.reset();
  }
  const auto peer_index = furthest_peer_index();
  const bool may_append = !queue_.empty() && position_.era == era() && has_heard_peers() &&
                          peer_index <= position_.index && now_ < read_at_;
  const bool is_behind = !queue_.empty() && peer_index > position_.index;
  if (!may_append && !must_read_ && !is_behind && reads_.empty() && now_ < read_at_)
    return;
  sync_job job{era(), position_, {}};
  for (std::size_t size = 0; may_append && job.entries.size() < queue_.size();) {
    const auto& next = queue_[job.entries.size()];
    size += next.command ? next.command->size() : 0;
    if (size > record_bytes_usual && !job.entries.empty())
      break;
    job.entries.push_back(next);
  }
  job.checks_writing = queue_.empty() && now_ >= write_check_at_;
  if (job.checks_writing)
    write_check_at_ = now_ + write_check_interval_ms;
  must_read_ = false;
  sync_ = running_sync{era(), job.entries.size(), std::exchange(reads_, {}), peer_index};
  out_.jobs.emplace_back(std::move(job));
}

void replicated_log::want_snapshot() {
  if (leader() != self() || next_snapshot_ || is_saving_snapshot_ || !snapshot_seen_ ||
      now_ < snapshot_not_before_ || delivered_position_.era != era() ||
      delivered_position_.index != delivered_ || delivered_ < log().base().index)
    return;
  const auto interval = std::max<std::uint64_t>(
      options_.entries_per_snapshot, snapshot_seen_->snapshot_bytes / snapshot_bytes_per_entry);
  if (snapshot_seen_->snapshot_index != 0 && delivered_ < snapshot_seen_->snapshot_index + interval)
    return;
  next_snapshot_ = snapshot_job{delivered_position_, {log().base_at(delivered_), nullptr}};
  out_.wants_snapshot = true;
}

void replicated_log::job_done(raft::milliseconds now, store_outcome outcome) {
  now_ = std::max(now_, now);
  if (auto* const sync = std::get_if<result<synced>>(&outcome)) {
    sync_done(std::move(*sync));
    return adopt_shared_records();
  }
  if (const auto* const lease = std::get_if<result<leased>>(&outcome))
    return lease_.job_done(*lease);
  const auto& saved = std::get<result<snapshot_saved>>(outcome);
  is_saving_snapshot_ = false;
  snapshot_seen_.reset();
  snapshot_not_before_ = now_ + (saved ? store_read_interval_ms : snapshot_retry_ms);
  if (saved)
    return;
  write_failure_ = saved.failure();
  write_failed_at_ = now_;
}

/// Remembers the failure of a write and returns true, if the store is full or forbids writing.
bool replicated_log::note_refused_write(error why) {
  if (why.code != errc::storage_failure && why.code != errc::forbidden)
    return false;
  why.message += why.code == errc::forbidden
                     ? ". Give the user in etcd the right to write"
                     : ". Compact and defragment etcd, and disarm its alarm";
  why.code = errc::unavailable;
  write_failure_ = std::move(why);
  write_failed_at_ = now_;
  return true;
}

void replicated_log::sync_failed(error why) {
  drop_queue();
  end_reads(std::nullopt);
  read_at_ = now_;
  if (sync_->entries != 0 && note_refused_write(why))
    return;
  why.code = errc::unavailable;
  read_at_ += problem_ ? store_read_interval_ms : store_retry_ms;
  problem_ = fork_ ? fork_ : std::move(why);
}

void replicated_log::sync_done(result<synced> outcome) {
  assert(sync_);
  const auto sync_era = sync_->era;
  const auto appended = sync_->entries;
  const auto peer_index = sync_->peer_index;
  if (sync_era != era()) {
    sync_.reset();
    return;
  }
  if (outcome && fork_)
    outcome = *fork_;
  if (outcome && !outcome->page.has_more && outcome->reached.index < peer_index)
    outcome = log_refusal("etcd ends at entry " + std::to_string(outcome->reached.index) +
                          ", but another member has entry " + std::to_string(peer_index) +
                          ": it has been rolled back or restored, or their etcd options differ");
  if (outcome && outcome->appended)
    share_record(*outcome);
  if (const auto adopted = outcome ? adopt(*outcome) : outcome.failure(); !adopted) {
    sync_failed(adopted.failure());
    sync_.reset();
    return;
  }
  problem_.reset();
  if (outcome->write_failure) // The next read reports any other failure.
    note_refused_write(*outcome->write_failure);
  if (outcome->appended) {
    queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(appended));
    write_failure_.reset();
  } else if (!outcome->snapshot) {
    lease_.observe(now_, outcome->page);
    snapshot_seen_ = outcome->page;
    read_at_ = now_ + store_read_interval_ms;
  }
  notice_era();
  must_read_ = must_read_ || outcome->page.has_more;
  if (outcome->page.has_more)
    std::ranges::move(std::exchange(sync_->reads, {}), std::back_inserter(reads_));
  end_reads(position_.index);
  sync_.reset();
}

} // namespace custos::cluster
