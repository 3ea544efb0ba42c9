#pragma once
// The replicated log of nodes and of coordinators. Either the embedded Raft core orders its
// entries, or a log_store does. It is a pure state machine with the functions of raft::core, and
// its driver also runs the jobs that take() returns for the store. See docs/decisions/0047.
//
// The upper bits of a term count the moves between the two, and are called its era. The log is
// embedded in even eras. In odd eras the core is only a follower that keeps this member's copy.
//
// Thread rule: one thread at a time.

#include "cluster/log/store_lease.hpp"
#include "cluster/raft/core.hpp"
#include "messages/cluster.hpp"

namespace custos::cluster {

inline constexpr unsigned term_bits_in_era = 40;
constexpr std::uint64_t era_of(raft::term_number term) {
  return term >> term_bits_in_era;
}

struct log_actions : raft::actions {
  std::vector<store_job> jobs; ///< Report the outcome of each with job_done().
  /// If this is true, some earlier proposals may never be delivered. Propose them again.
  bool dropped_proposals = false;
};

/// Returns the era that follows `era` if the log moves to a store or is recovered into one.
constexpr std::uint64_t next_store_era(std::uint64_t era) {
  return era + 1 + era % 2;
}

/// Returns whether this is the command that ends an embedded era. It is never delivered.
bool is_closing_command(byte_view command);

class replicated_log {
public:
  replicated_log(raft::replica_id self, const raft::options& options,
                 raft::recovered_state recovered, std::uint64_t seed, raft::milliseconds now);

  // raft::core describes these functions. With a store, every member may propose and read.
  void set_pre_vote(bool on);
  void set_vote_floor(raft::log_end floor) { core_.set_vote_floor(floor); }
  void set_election_ms(raft::milliseconds timeout) { core_.set_election_ms(timeout); }
  void tick(raft::milliseconds now);
  void receive(raft::milliseconds now, raft::replica_id from, raft::message m);
  void written(std::uint64_t number) { core_.written(number); }
  /// With a store, the returned position is only the earliest possible one.
  result<raft::position> propose(raft::bytes_ptr command);
  result<raft::position> change_members(raft::membership wanted);
  result<void> transfer(raft::replica_id to);
  result<void> read(std::uint64_t token);
  void compact(raft::log_index index) { core_.compact(index); }
  void provide(raft::log_index index, raft::bytes_ptr data);
  log_actions take(bool can_write = true);

  void job_done(raft::milliseconds now, store_outcome outcome);
  /// Reports that the store may have changed.
  void store_changed() { must_read_ = true; }
  /// Starts the move, which has ended when era() has risen. Only the leader can move the embedded
  /// log. Fails with errc::unavailable if it may work later or elsewhere.
  result<void> move(const log_move& wanted);

  [[nodiscard]] std::uint64_t era() const { return era_of(core_.term()); }
  [[nodiscard]] bool uses_store() const { return era() % 2 == 1; }
  /// Returns why this member cannot follow the store, if it cannot.
  [[nodiscard]] const std::optional<error>& problem() const { return problem_; }
  /// Returns problem(), or else the reason for which a write to the store has failed lately.
  [[nodiscard]] std::optional<error> trouble() const;

  [[nodiscard]] raft::replica_id self() const { return core_.self(); }
  [[nodiscard]] raft::role role() const;
  /// Returns the term without its era. It differs for each leader within an era.
  [[nodiscard]] raft::term_number term() const;
  [[nodiscard]] raft::replica_id leader() const;
  /// Returns the leader, or 0 if it may be gone.
  [[nodiscard]] raft::replica_id live_leader() const {
    return uses_store() || core_.live_leader() != 0 ? leader() : 0;
  }
  [[nodiscard]] raft::log_index commit_index() const { return core_.commit_index(); }
  [[nodiscard]] const raft::log& log() const { return core_.log(); }
  [[nodiscard]] const std::map<raft::replica_id, raft::progress>& peers() const {
    return uses_store() ? peers_ : core_.peers();
  }
  [[nodiscard]] bool transferring() const { return core_.transferring(); }
  [[nodiscard]] const std::optional<error>& fault() const {
    return fault_ ? fault_ : core_.fault();
  }

private:
  // replicated_log.cpp has the moves between eras.
  [[nodiscard]] bool is_closing() const;
  void notice_era();
  void begin_era(std::uint64_t next);
  void commit_closing_command(raft::log_index index, raft::term_number term);
  bool end_embedded_era(raft::actions& taken);
  void feed(std::vector<raft::entry> entries, raft::term_number term);
  result<void> recover(bool to_store);
  void note_deliveries(const raft::actions& taken);

  // replicated_log_store.cpp has the eras in which a store orders the log.
  result<raft::position> enqueue(raft::entry entry);
  void drop_queue();
  void hear(raft::replica_id from, const raft::append_response& heartbeat);
  void send_heartbeats();
  void share_record(const synced& appended);
  void hear(raft::replica_id from, raft::append_request record);
  void adopt_shared_records();
  [[nodiscard]] bool has_heard_peers() const;
  [[nodiscard]] raft::log_index furthest_peer_index() const;
  void start_jobs();
  void start_sync();
  void want_snapshot();
  void sync_done(result<synced> outcome);
  result<void> adopt(synced& found);
  bool note_refused_write(error why);
  void sync_failed(error why);
  void end_reads(std::optional<raft::log_index> index);

  raft::options options_;
  std::uint64_t seed_;
  raft::milliseconds now_;
  chain_position position_;
  raft::log_index delivered_;
  raft::core core_;
  bool pre_vote_ = false;
  std::optional<error> fault_;
  std::uint64_t era_seen_;
  log_actions out_;

  store_lease lease_;
  raft::milliseconds era_seen_at_;
  std::map<raft::replica_id, raft::progress> peers_;
  raft::milliseconds heartbeat_at_ = 0;
  std::optional<error> problem_;
  std::optional<error> fork_; ///< Another member has another log. This lasts until the next era.
  std::optional<error> write_failure_;
  raft::milliseconds write_failed_at_ = 0;
  raft::milliseconds write_check_at_ = 0;

  std::deque<raft::entry> queue_;
  std::optional<raft::log_index> members_basis_; ///< A queued membership replaces this one.
  std::vector<std::uint64_t> reads_;
  struct running_sync {
    std::uint64_t era = 0;
    std::size_t entries = 0; ///< So many entries from the front of the queue are being appended.
    std::vector<std::uint64_t> reads;
    raft::log_index peer_index = 0; ///< The store must have at least this entry.
  };
  std::optional<running_sync> sync_;
  std::deque<raft::append_request> shared_; ///< These wait for the end of the running sync.
  bool must_read_ = true;
  raft::milliseconds read_at_ = 0;

  std::deque<chain_position> undelivered_; ///< These records have not been delivered in full.
  chain_position delivered_position_;
  std::optional<stored_page> snapshot_seen_;  ///< Only its members about the snapshot are used.
  std::optional<snapshot_job> next_snapshot_; ///< This waits for provide().
  bool is_saving_snapshot_ = false;
  raft::milliseconds snapshot_not_before_ = 0;
};

} // namespace custos::cluster
