#pragma once
// Keeps entries in a log_store that can neither read nor forge them. Each record is encrypted with
// AES-256-GCM and bound to its era, its index and the hash of all records before it.

#include "adapters/crypto/crypto.hpp"
#include "cluster/log/log_store.hpp"
#include "cluster/raft/types.hpp"

#include <variant>

namespace custos::cluster {

/// The check of every error which means that the store does not continue the log that we know.
inline constexpr std::string_view log_refused_check = "log-refused";

/// The end of a verified log.
struct chain_position {
  std::uint64_t era = 0;     ///< 0 means that there is no position.
  raft::log_index first = 0; ///< The era began with this entry, which is not in the store.
  raft::log_index index = 0;
  crypto::sha256_digest hash{};
};
chain_position first_position(std::uint64_t era, raft::log_index index);
bytes encode(const chain_position& position);
/// Returns no position for bytes that encode() did not write.
chain_position decode_position(byte_view encoded);

/// Appends `entries` if there are any and the log still ends at `from`. Otherwise it reads what
/// follows `from`, starting from the snapshot if `from` is of another era or too old.
struct sync_job {
  std::uint64_t era = 0;
  chain_position from;
  std::vector<raft::entry> entries;
  bool checks_writing = false; ///< The job also finds out whether the store would take a write.
};
struct synced {
  bool appended = false;
  raft::snapshot_ptr snapshot; ///< If this is set, there are no entries.
  std::vector<raft::entry> entries;
  chain_position reached;
  stored_page page;                        ///< This has no records, and is empty after an append.
  std::optional<error> write_failure = {}; ///< This is only set if the job checks writing.
};

/// Renews or takes the lease, or releases it if `holder` is 0.
struct lease_job {
  std::uint64_t era = 0;
  raft::replica_id holder = 0;
};
struct leased {
  std::uint64_t term = 0; ///< This is 0 if the member does not hold the lease.
};

struct snapshot_job {
  chain_position at;
  raft::snapshot state;
};
struct snapshot_saved {};

using store_job = std::variant<sync_job, lease_job, snapshot_job>;
using store_outcome = std::variant<result<synced>, result<leased>, result<snapshot_saved>>;

class sealed_log {
public:
  /// `key` has 32 bytes.
  sealed_log(std::shared_ptr<log_store> store, crypto::secret_bytes key)
      : store_(std::move(store)), key_(std::move(key)) {}

  /// Blocks until the job is done. One job of each kind may run at the same time.
  [[nodiscard]] store_outcome perform(const store_job& job) const;
  [[nodiscard]] log_store& store() const { return *store_; }

private:
  [[nodiscard]] result<synced> run(const sync_job& job) const;
  [[nodiscard]] result<leased> run(const lease_job& job) const;
  [[nodiscard]] result<snapshot_saved> run(const snapshot_job& job) const;
  [[nodiscard]] result<synced> load_snapshot(const sync_job& job) const;
  [[nodiscard]] result<void> follow(const stored_record& record, synced& out) const;
  [[nodiscard]] result<bytes> seal(byte_view context, byte_view content) const;
  [[nodiscard]] result<crypto::secret_bytes> unseal(byte_view context, byte_view sealed) const;

  std::shared_ptr<log_store> store_;
  crypto::secret_bytes key_;
};

/// Returns the error with which a store is refused, with `what` as its cause.
error log_refusal(const std::string& what);

} // namespace custos::cluster
