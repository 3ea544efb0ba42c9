#pragma once
// The coordinator's copies of the nodes' lists of accepted keys, so that it can check callers while
// the nodes are away (docs/decisions/0065). They are stored as "key-list/CLUSTER".
//
// Only the coordinator actor may adopt or drop a copy. Any thread may call the other functions.

#include "actors/coordinator/snapshot_cell.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/protocol/key_list.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <set>

namespace custos::coordinator {

inline constexpr const char* key_list_prefix = "key-list/";

class key_lists {
public:
  /// Loads the copies. Fails with errc::corrupted if one does not read.
  static result<std::shared_ptr<key_lists>> open(std::shared_ptr<rocksdb::kv_store> store);
  /// Moves the copies that a restore has left in the inventory's store into `to`. They do not stay
  /// there, because a coordinator of an earlier release refuses unknown entries in that store.
  static result<void> move_restored(rocksdb::kv_store& from, rocksdb::kv_store& to);
  /// Returns the stored copies, for a backup.
  [[nodiscard]] result<std::vector<rocksdb::kv_entry>> entries() const;

  /// Fails unless every list that covers the certificate accepts its key, and otherwise notes the
  /// use. The caller has verified the certificate.
  result<void> admit(const crypto::certificate& peer, std::int64_t now);
  /// Does the same without noting a use.
  [[nodiscard]] result<void> check(const crypto::certificate& peer, std::int64_t now) const;

  /// Accepts a certificate until the nodes answer again, if an offline command has issued it after
  /// the copies were made. Returns whether it does. Otherwise nobody could enter the addresses of
  /// restored nodes.
  bool vouch_for(const crypto::certificate& peer);

  /// Returns the number for a request to the nodes that is about to be sent.
  std::uint64_t next_request() { return ++requests_; }
  /// Stores the answer to that request, unless a later request has been answered already.
  result<void> adopt(const std::string& cluster, std::uint64_t request, protocol::key_list list,
                     std::int64_t now);
  /// Drops the copies of all other clusters.
  result<void> keep_only(const std::vector<std::string>& clusters);

  /// Returns the copy with the uses that the nodes do not know yet, or nullopt if there is none.
  [[nodiscard]] std::optional<protocol::key_list> list_of(const std::string& cluster) const;
  /// Returns the uses that the copy lacks.
  [[nodiscard]] std::vector<accepted_key> unreported_uses(const std::string& cluster) const;
  /// Returns whether the policy of any copy requires codes.
  [[nodiscard]] bool requires_code() const;

  /// Lets the key make guarded calls until then.
  void unlock(const crypto::certificate& peer, std::int64_t until);
  [[nodiscard]] bool is_unlocked(const crypto::certificate& peer, std::int64_t now) const;

private:
  struct copy {
    protocol::key_list list;
    config_snapshot view; ///< It has only the keys and their policy.
    std::vector<crypto::certificate> ca;
    std::uint64_t request = 0;
    std::int64_t changed = 0; ///< When the list last differed from the copy, in unix seconds.

    [[nodiscard]] bool covers(const crypto::certificate& peer) const;
  };
  struct state {
    std::map<std::string, std::shared_ptr<const copy>> copies; ///< By cluster.
  };
  struct noted_use {
    crypto::certificate peer;
    accepted_key use;
  };

  static std::shared_ptr<const copy> copy_of(protocol::key_list list, std::uint64_t request,
                                             std::int64_t changed);
  /// Returns the use of this certificate's key that is noted, which is made if necessary. The
  /// caller holds the mutex.
  accepted_key& noted(const crypto::certificate& peer);
  [[nodiscard]] std::vector<accepted_key> uses_missing_in(const copy& known) const;

  std::shared_ptr<rocksdb::kv_store> store_;
  snapshot_cell<state> state_;
  std::atomic<std::uint64_t> requests_ = 0;
  mutable std::mutex mutex_;
  std::map<std::string, noted_use> uses_; ///< The last one of each key, by the name of its entry.
  std::set<std::string> vouched_;         ///< The names of the entries that vouch_for() accepts.
};

} // namespace custos::coordinator
