#pragma once
// Keeps what is known of hosts on disk, and their last evidence; judges it again when asked.

#include "actors/attestation/hosts/host_table.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/clock.hpp"
#include "messages/config_cell.hpp"
#include "messages/interfaces.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <set>

namespace custos::attestation {

/// Evidence that may wait for the disk, in hosts; more is not put on disk (that of the host's next
/// attestation will be), and counted.
inline constexpr std::size_t pending_changes_max = 8192;

/// Between verifiers and the keeper of records: bounds what waits. Thread-safe.
class record_inbox {
public:
  std::atomic<std::size_t> waiting{0}; ///< evidence on its way
  std::atomic<std::uint64_t> dropped{0};

  /// The host's record has changed. True: the first since take(), so the keeper has to be told.
  [[nodiscard]] bool note(const host_id& host);
  [[nodiscard]] std::set<host_id> take();

private:
  std::mutex mutex_;
  std::set<host_id> changed_;
};

struct host_records_dependencies {
  std::shared_ptr<rocksdb::kv_store> store;
  std::shared_ptr<host_table> hosts;
  std::shared_ptr<const config_cell> config;
  std::shared_ptr<record_inbox> inbox;
  crypto::certificate ak_ca;
  std::vector<crypto::certificate> former_ak_cas;
  clock_source now;
  /// A snapshot with these changes, judged as the ConfigStore would; no disk is touched.
  std::function<result<config_ptr>(const config_ptr&, const std::vector<config_command>&)> preview;
  /// A write failed; the node goes on with what it has in memory.
  std::function<void(const error&)> complain;
  bool has_run_before = false; ///< If so, an empty store has lost its records.
};

/// Reads every record into the table first. errc::corrupted names the host; errc::storage_failure.
/// `detached`: false in tests, which run it on their scheduler.
result<host_records_api> spawn_host_records(caf::actor_system& system,
                                            host_records_dependencies given, bool detached = true);

/// How verifiers tell it of changes.
std::function<void(const host_id&, std::shared_ptr<const kept_evidence>)>
record_changes(const host_records_api& records, std::shared_ptr<host_table> hosts,
               std::shared_ptr<record_inbox> inbox);

} // namespace custos::attestation
