#pragma once
// Records from threads that are no actors, as those that serve sockets. Thread-safe, never blocks
// for long, and bounded however long the disk takes: whoever waits for a record is bound by the
// admission of its own service, strangers are counted behind their first records (strangers.hpp),
// and all others have the places below.

#include "actors/audit/gauges.hpp"
#include "actors/audit/strangers.hpp"
#include "messages/local.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace custos::audit {

/// Records of callers with a name that nobody waits for, and the octets of their texts. Beyond
/// either, records are lost, the log tells how many, and the service is not ready until it has.
inline constexpr std::size_t waiting_records_max = 32768;
inline constexpr std::size_t waiting_bytes_max = 16U << 20U;

/// Whether the log has to be woken; what is put before it looks it finds by itself.
enum class wake : std::uint8_t { no, soon, now };

class inbox {
public:
  struct entry {
    audit_record record;
    /// Empty when nobody waits: then the record may wait a little for others. Runs on the log's
    /// thread when the record is on disk, or (false) cannot be put there; must only hand over.
    /// Destroyed without having run when the log has ended.
    std::function<void(bool on_record)> done;
  };
  struct contents {
    std::vector<entry> entries; ///< in order
    stranger_tally strangers;   ///< who were counted behind those that are among the entries
    std::uint64_t lost = 0;     ///< behind all entries
    std::vector<std::function<void(bool is_on_disk)>> barriers;
  };

  /// The gauges are those of the log.
  explicit inbox(std::shared_ptr<audit_gauges> gauges) : gauges_(std::move(gauges)) {}

  [[nodiscard]] wake put(entry e);
  /// Adds a function that runs on the log's thread when all earlier records have been flushed. It
  /// is destroyed without having run if the log has ended.
  [[nodiscard]] wake put_barrier(std::function<void(bool is_on_disk)> done);
  /// Returns the number of records that take() would return.
  [[nodiscard]] std::size_t size();
  /// Everything that was put.
  [[nodiscard]] contents take();
  /// Notes that all records that were taken are on disk, or could not be written.
  void mark_flushed();
  /// Blocks until the log has flushed the records that were put before this call. Returns false if
  /// the deadline passes first.
  bool await_flush(std::chrono::steady_clock::time_point deadline);
  /// Nobody takes any more: what is put from now on is dropped.
  void close();

private:
  bool has_place_for(audit_record& record);

  std::shared_ptr<audit_gauges> gauges_;
  std::mutex mutex_; ///< guards what follows
  contents waiting_;
  std::size_t records_ = 0; ///< of those that have a limit
  std::size_t bytes_ = 0;
  wake asked_ = wake::no; ///< since the last take()
  bool closed_ = false;
  std::uint64_t batches_taken_ = 0;
  std::uint64_t batches_flushed_ = 0;
  std::condition_variable flushed_;
};

} // namespace custos::audit
