#include "cluster/group/group_replica.hpp"

#include "cluster/link/limits.hpp"
#include "cluster/replica/wire.hpp"

namespace custos::cluster::group {

namespace {

constexpr raft::milliseconds confirm_interval_ms = 250;
constexpr raft::milliseconds propose_again_ms = 500;
/// A tenure begins only with this much time left, so that it can be confirmed again in time.
constexpr raft::milliseconds first_validity_ms = tenure_ms / 2;
/// The election timeout while the leader holds the claim. A takeover stops the API for seconds and
/// ends all sessions, so a short pause of the active coordinator must not cause one.
constexpr raft::milliseconds claimed_election_ms = tenure_ms / 2;
constexpr std::size_t group_entries_kept = 1024;
constexpr std::size_t group_log_bytes_max = 64U << 20U;

raft::options group_log_options() {
  raft::options out;
  out.entries_behind = 0;
  out.entries_per_snapshot = group_entries_kept;
  return out;
}

raft::bytes_ptr shared(bytes content) {
  return std::make_shared<const bytes>(std::move(content));
}

} // namespace

result<std::unique_ptr<group_replica>> group_replica::open(std::shared_ptr<rocksdb::kv_store> store,
                                                           group_clock clock,
                                                           std::function<void()> wake,
                                                           std::uint64_t seed) {
  CUSTOS_TRY(const auto found, replica::load_replica(*store));
  CUSTOS_TRY(const auto head, load_head(*store));
  if (head.applied < found.base.index || head.applied > found.base.index + found.entries.size())
    return make_error(errc::corrupted, "the coordinator's state does not match its log");
  return std::unique_ptr<group_replica>(
      new group_replica(std::move(store), found, head, std::move(clock), std::move(wake), seed));
}

group_replica::group_replica(std::shared_ptr<rocksdb::kv_store> store,
                             const replica::stored_replica& found, const state_head& head,
                             group_clock clock, std::function<void()> wake, std::uint64_t seed)
    : store_(std::move(store)), clock_(std::move(clock)), wake_(std::move(wake)), random_(seed),
      log_(found.self, group_log_options(), found.recovered(head.applied), random_(), clock_()),
      stored_log_(found), head_(head), known_(found.introduction),
      known_index_(found.introduction.empty() ? 0 : found.self), started_at_(clock_()) {
  log_.set_pre_vote(true);
  follow_members();
}

group_replica::~group_replica() {
  drop_claim();
}

void group_replica::received(raft::replica_id from, byte_view frame) {
  const auto whole = assemblers_[from].take(frame);
  if (!whole || !*whole) // A frame that cannot be read counts as lost.
    return;
  heard_at_[from] = clock_();
  if (const auto* const members = std::get_if<replica::members_parcel>(&**whole))
    return hear(from, *members);
  const auto* const parcel = std::get_if<replica::raft_parcel>(&**whole);
  if (parcel == nullptr || parcel->from != from || parcel->to != log_.self())
    return;
  if (auto message = replica::decode_message(parcel->message))
    log_.receive(clock_(), from, *std::move(message));
}

void group_replica::send(raft::replica_id to, const replica::parcel& parcel) {
  for (auto& frame : replica::to_frames(parcel, link::frame_bytes_max))
    out_.frames.emplace_back(to, std::move(frame));
}

result<group_effects> group_replica::step() {
  log_.tick(clock_());
  for (bool has_more = true; has_more;) {
    follow_members();
    follow_claim();
    const auto performed = perform(log_.take());
    if (!performed || log_.fault()) {
      drop_claim();
      return performed ? *log_.fault() : performed.failure();
    }
    has_more = *performed;
  }
  const bool leader_has_claim =
      !log_.uses_store() && head_.holder != 0 && head_.holder == log_.leader();
  log_.set_election_ms(leader_has_claim ? claimed_election_ms : group_log_options().election_ms);
  return std::exchange(out_, {});
}

/// Returns whether the actions may have caused others.
result<bool> group_replica::perform(log_actions actions) {
  std::ranges::move(actions.jobs, std::back_inserter(out_.jobs));
  for (const auto& m : actions.messages)
    send(m.to, replica::raft_parcel{log_.self(), m.to, replica::encode(m.what)});
  if (actions.dropped_proposals)
    proposed_ = 0;
  CUSTOS_CHECK(deliver(actions.deliveries));
  for (const auto& read : actions.reads)
    if (read.index && claimed_at_)
      confirmations_.push_back(read);
  if (actions.wants_snapshot) {
    CUSTOS_TRY(auto image, make_image(*store_, head_));
    log_.provide(head_.applied, shared(std::move(image)));
  }
  CUSTOS_CHECK(persist(actions.writes));
  return !actions.writes.empty() || !actions.deliveries.empty() || !actions.reads.empty() ||
         actions.wants_snapshot;
}

result<void> group_replica::deliver(const std::vector<raft::delivery>& deliveries) {
  for (const auto& delivery : deliveries) {
    const auto* const entry = std::get_if<raft::delivered_entry>(&delivery);
    if (entry == nullptr) {
      CUSTOS_TRY(head_, load_head(*store_));
      continue;
    }
    rocksdb::write_batch batch;
    if (const auto& command = entry->what.command) {
      CUSTOS_CHECK(apply_command(head_, entry->index, *command, batch));
      log_bytes_ += command->size();
    }
    head_.applied = entry->index;
    add_head(batch, head_);
    CUSTOS_CHECK(store_->write(batch, rocksdb::durability::buffered));
    if (tenure_ && tenure_->claim() == head_.claim)
      tenure_->applied(head_.batches);
  }
  if (log_bytes_ > group_log_bytes_max) {
    log_bytes_ = 0;
    log_.compact(head_.applied);
  } else if (head_.applied > log_.log().base().index + 2 * group_entries_kept) {
    log_bytes_ /= 2;
    log_.compact(head_.applied - group_entries_kept);
  }
  return {};
}

result<void> group_replica::persist(const std::vector<raft::write>& writes) {
  if (writes.empty())
    return {};
  rocksdb::write_batch batch;
  for (const auto& write : writes) {
    if (write.installs)
      CUSTOS_CHECK(add_image(batch, *write.installs->data));
    stored_log_.add(batch, write);
  }
  CUSTOS_CHECK(store_->write(batch));
  log_.written(writes.back().number);
  return {};
}

void group_replica::drop_claim() {
  if (const auto ended = std::exchange(tenure_, nullptr))
    ended->end();
  nonce_ = 0;
  claimed_at_.reset();
  confirmations_.clear();
  valid_until_ = 0;
}

void group_replica::follow_claim() {
  const auto now = clock_();
  const auto holds = [this] {
    return nonce_ != 0 && head_.nonce == nonce_ && head_.holder == log_.self();
  };
  const bool has_finished = is_retiring_ && !(tenure_ && tenure_->has_unapplied());
  if ((claimed_at_ && head_.claim != claim_) || (tenure_ && !tenure_->is_valid()) || has_finished)
    drop_claim();
  if (!holds()) {
    if (log_.leader() != log_.self() || now < propose_at_ ||
        (is_retiring_ && head_.holder != log_.self()))
      return;
    if (nonce_ == 0 && !is_retiring_)
      nonce_ = random_() | 1U;
    auto command = is_retiring_ ? release_command(head_.claim) : claim_command(log_.self(), nonce_);
    if (log_.propose(shared(std::move(command))))
      propose_at_ = now + propose_again_ms;
    return;
  }
  claimed_at_ = claimed_at_.value_or(now);
  claim_ = head_.claim;
  for (; !confirmations_.empty() && confirmations_.front().index <= head_.applied;
       confirmations_.pop_front())
    valid_until_ = std::max(valid_until_, confirmations_.front().token + tenure_ms);
  if (now >= confirm_at_ && log_.read(now))
    confirm_at_ = now + confirm_interval_ms;
  if (tenure_) {
    tenure_->extend(valid_until_);
  } else if (now >= *claimed_at_ + (head_.must_wait ? takeover_wait_ms : 0) &&
             now + first_validity_ms < valid_until_) {
    tenure_ = std::make_shared<tenure>(store_, head_.claim, valid_until_, clock_, wake_);
    proposed_ = 0;
  }
  if (tenure_)
    propose_batches();
}

/// A batch that is proposed twice is applied once, because of its number.
void group_replica::propose_batches() {
  const auto term = log_.leader() == log_.self() ? log_.term() : 0;
  if (std::exchange(proposed_in_, term) != term)
    proposed_ = 0;
  for (proposed_ = std::max(proposed_, head_.batches);; ++proposed_) {
    const auto batch = tenure_->batch(proposed_ + 1);
    if (!batch || (term == 0 && !log_.uses_store()) || log_.problem() ||
        !log_.propose(shared(batch_command(head_.claim, proposed_ + 1, *batch))))
      return;
  }
}

raft::replica_id group_replica::active_member() const {
  return head_.holder == log_.leader() && has_heard(head_.holder, tenure_ms) ? head_.holder : 0;
}

} // namespace custos::cluster::group
