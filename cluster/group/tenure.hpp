#pragma once
// One uninterrupted period in which a coordinator is the active one. It ends for good as soon as
// the group has not confirmed it in time. It is thread-safe.

#include "cluster/group/shared_state.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>

namespace custos::cluster::group {

/// Returns the time of a clock that never goes back, and that runs on while the machine sleeps.
using group_clock = std::function<raft::milliseconds()>;

inline constexpr std::size_t batch_bytes_max = 12U << 20U;

class tenure : public std::enable_shared_from_this<tenure> {
public:
  /// `wake` is called when there is a new batch to propose.
  tenure(std::shared_ptr<const rocksdb::kv_store> store, raft::log_index claim,
         raft::milliseconds valid_until, group_clock clock, std::function<void()> wake);

  /// Returns whether this coordinator may act now. Once it is false, it stays false.
  [[nodiscard]] bool is_valid();
  /// Returns the shared keys that begin with `name` and a slash, as a store. A synced write returns
  /// when the group has committed it. A buffered one is visible here at once, and is committed in
  /// order, but in several parts if it is very large. Writes fail with errc::unavailable after the
  /// tenure has ended.
  std::shared_ptr<rocksdb::kv_store> store(const std::string& name);

  // The replica calls the following functions.
  [[nodiscard]] raft::log_index claim() const { return claim_; }
  void extend(raft::milliseconds valid_until);
  void end();
  /// Returns the batch with this number, or null if it is applied or has not been written yet.
  [[nodiscard]] std::shared_ptr<const rocksdb::write_batch> batch(std::uint64_t number) const;
  /// Reports that the store has all batches up to this number.
  void applied(std::uint64_t number);
  [[nodiscard]] bool has_unapplied() const;

private:
  class view;
  struct waiting_batch {
    std::shared_ptr<const rocksdb::write_batch> changes;
    std::size_t size = 0;
    raft::milliseconds since = 0;
  };

  bool is_valid_locked();
  result<void> write(rocksdb::write_batch batch, std::size_t size, bool waits);
  [[nodiscard]] std::deque<waiting_batch> waiting() const;

  const std::shared_ptr<const rocksdb::kv_store> store_;
  const raft::log_index claim_;
  const group_clock clock_;
  const std::function<void()> wake_;
  mutable std::mutex mutex_; ///< This guards the members below.
  std::condition_variable changed_;
  raft::milliseconds valid_until_; ///< This is 0 after the end.
  std::uint64_t applied_ = 0;
  std::deque<waiting_batch> waiting_; ///< The first has the number applied_ + 1.
  std::size_t waiting_bytes_ = 0;
};

} // namespace custos::cluster::group
