#pragma once
// One coordinator's part in its group: it follows the replicated log, and claims the active role
// when it leads. It has no thread and no socket, but it writes to its store and so blocks.
//
// A claim is valid for `tenure_ms` after the start of each read that confirms it. The next holder
// waits longer than that after its own claim, so that two never act at once.
//
// Thread rule: one thread at a time.

#include "cluster/group/roster.hpp"
#include "cluster/group/tenure.hpp"
#include "cluster/log/replicated_log.hpp"
#include "cluster/replica/frames.hpp"
#include "cluster/replica/raft_store.hpp"

namespace custos::cluster::group {

inline constexpr raft::milliseconds tenure_ms = 3000;
/// The excess over tenure_ms allows for clocks that run at different speeds.
inline constexpr raft::milliseconds takeover_wait_ms = 3300;

struct group_effects {
  std::vector<std::pair<raft::replica_id, bytes>> frames;
  std::vector<store_job> jobs;
};

struct group_member {
  raft::replica_id id = 0;
  roster_entry entry;
  bool votes = false;
  bool answers = false; ///< This replica has heard it lately, or is that member.
};

class group_replica {
public:
  /// `wake` is called on any thread when step() has new work.
  static result<std::unique_ptr<group_replica>> open(std::shared_ptr<rocksdb::kv_store> store,
                                                     group_clock clock, std::function<void()> wake,
                                                     std::uint64_t seed);
  ~group_replica();

  void received(raft::replica_id from, byte_view frame);
  void job_done(store_outcome outcome) { log_.job_done(clock_(), std::move(outcome)); }
  void store_changed() { log_.store_changed(); }
  /// Does everything that is due. Call it after each event, and every few milliseconds. After a
  /// failure the replica must not be used again.
  result<group_effects> step();

  /// Returns null unless this coordinator is the active one.
  [[nodiscard]] const std::shared_ptr<tenure>& active() const { return tenure_; }
  /// Ends the tenure once its batches are applied, releases the claim, and makes no new one.
  void retire() { is_retiring_ = true; }
  [[nodiscard]] bool has_retired() const { return !tenure_ && head_.holder != log_.self(); }

  /// Proposes a new standby and returns its id. Only the leader can change the membership.
  result<raft::replica_id> add_member(const roster_entry& entry);
  /// Returns whether the members that were heard after `asked_at` are a majority without this one.
  [[nodiscard]] bool can_spare(raft::replica_id id, raft::milliseconds asked_at) const;
  /// Proposes the removal of a member. Fails unless can_spare() is true.
  result<void> remove_member(raft::replica_id id, raft::milliseconds asked_at);
  result<void> move_log(bool to_etcd) { return log_.move({to_etcd, false}); }
  /// Begins to move the log out of etcd, from this member's copy if etcd fails.
  result<void> leave_store() { return log_.move({false, log_.uses_store() && log_.trouble()}); }
  /// Sets the entry that the membership should have for this member.
  void advertise(roster_entry own) { own_entry_ = std::move(own); }

  /// Returns the committed membership, or a later one that another member has reported.
  [[nodiscard]] const raft::membership& membership() const { return known_; }
  [[nodiscard]] std::vector<group_member> members() const;
  /// Returns the member that both leads and holds the claim, or 0.
  [[nodiscard]] raft::replica_id active_member() const;
  [[nodiscard]] const replicated_log& log() const { return log_; }
  [[nodiscard]] raft::milliseconds now() const { return clock_(); }

private:
  group_replica(std::shared_ptr<rocksdb::kv_store> store, const replica::stored_replica& found,
                const state_head& head, group_clock clock, std::function<void()> wake,
                std::uint64_t seed);

  // group_replica.cpp
  result<bool> perform(log_actions actions);
  result<void> deliver(const std::vector<raft::delivery>& deliveries);
  result<void> persist(const std::vector<raft::write>& writes);
  void send(raft::replica_id to, const replica::parcel& parcel);
  void follow_claim();
  void drop_claim();
  void propose_batches();

  // group_members.cpp
  void follow_members();
  void hear(raft::replica_id from, const replica::members_parcel& parcel);
  void correct_entry(raft::replica_id id, const roster_entry& entry);
  void adjust_roles();
  [[nodiscard]] bool has_heard(raft::replica_id id, raft::milliseconds within) const;

  const std::shared_ptr<rocksdb::kv_store> store_;
  const group_clock clock_;
  const std::function<void()> wake_;
  std::mt19937_64 random_;
  replicated_log log_;
  replica::stored_log stored_log_;
  state_head head_;
  std::size_t log_bytes_ = 0; ///< So many bytes have been applied since the log was shortened.
  group_effects out_;
  std::map<raft::replica_id, replica::assembler> assemblers_;

  raft::membership known_;
  raft::log_index known_index_ = 0;
  std::map<raft::replica_id, raft::milliseconds> heard_at_;
  raft::milliseconds started_at_;
  raft::milliseconds announce_at_ = 0;
  std::optional<roster_entry> own_entry_;

  bool is_retiring_ = false;
  std::uint64_t nonce_ = 0; ///< This is not 0 while a claim of this process is proposed or held.
  std::optional<raft::milliseconds> claimed_at_;
  raft::log_index claim_ = 0; ///< This is the index of the claim that was seen at `claimed_at_`.
  raft::milliseconds propose_at_ = 0;
  raft::milliseconds confirm_at_ = 0;
  std::deque<raft::read_outcome> confirmations_; ///< Each token is the time at which a read began.
  raft::milliseconds valid_until_ = 0;
  std::shared_ptr<tenure> tenure_;
  std::uint64_t proposed_ = 0; ///< This is the number of the last proposed batch.
  raft::term_number proposed_in_ = 0;
};

} // namespace custos::cluster::group
