#pragma once
// The agent's records about the next boot: the last result of `custos-host check-boot`, and the
// answer to the last announcement. They also show which volumes have moved after a rekey. The agent
// cannot read /boot or a LUKS2 header, so root makes the check and reports it over the local
// socket. Nothing is decided by these records. Thread rule: thread-safe.

#include "adapters/json/json.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/clock.hpp"
#include "messages/next_boot.hpp"
#include "messages/protocol/held_key.hpp"
#include "messages/protocol/host_report.hpp"

#include <boost/json/object.hpp>
#include <memory>
#include <mutex>
#include <set>
#include <string>

namespace custos::runtime {

inline constexpr std::size_t boot_problem_bytes_max = 1024;
/// The check runs every hour. A "yes" that is older than this is shown as "unknown".
inline constexpr std::int64_t boot_check_age_s_max = 3 * 3600;

class boot_records {
public:
  /// Loads the records. One that cannot be read is logged and counts as missing.
  boot_records(std::shared_ptr<rocksdb::kv_store> store, clock_source now);

  /// Keeps {"comes_back", "stale_initramfs", "problem"}, or forgets the result if `report` has no
  /// "comes_back". Fails if a member is invalid.
  result<void> set_check(json::object& report);
  /// Returns these members and "checked", or an empty object if there is no result.
  [[nodiscard]] boost::json::object check() const;

  /// Keeps {"kind", "rekey", "has_old_keys"}, the state of the root or data volumes as of that
  /// rekey. Without "rekey", there are no such volumes. Fails if a member is invalid.
  result<void> set_volumes(json::object& report);
  /// Returns the primary keys that the volumes needed at their last report.
  [[nodiscard]] std::set<protocol::held_key> keys_of_volumes() const;
  /// Returns the state of the volumes with regard to this rekey.
  [[nodiscard]] protocol::reported_rekey volumes_after(std::int64_t rekey) const;

  void set_announcement(const std::string& digest, const next_boot_answer& answer);
  /// Returns {"digest", "accepted", "detail"}, or an empty object if nothing was announced.
  [[nodiscard]] boost::json::object announcement() const;

  /// Returns whether a root volume has been reported as bound.
  [[nodiscard]] bool has_bound_root() const;

private:
  /// Returns whether the last check was of a root volume. The caller holds the lock.
  [[nodiscard]] bool has_checked_root() const;
  [[nodiscard]] boost::json::object load(const char* key) const;
  /// If the store fails, that is logged, and the record lasts until the agent stops.
  void keep(const char* key, boost::json::object& record, boost::json::object value);

  std::shared_ptr<rocksdb::kv_store> store_;
  clock_source now_;
  mutable std::mutex mutex_;
  boost::json::object check_;
  boost::json::object announcement_;
  boost::json::object root_volumes_;
  boost::json::object data_volumes_;
};

} // namespace custos::runtime
