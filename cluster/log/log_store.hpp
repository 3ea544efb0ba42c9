#pragma once
// The narrow interface to a service that orders a log for us. The service is not trusted: it stores
// opaque bytes, and sealed_log.hpp verifies everything that it returns. Each `era` is a separate
// log. All functions except take_change() block. Calls about records, about snapshots and about
// the lease may run on three different threads.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <vector>

namespace custos::cluster {

struct stored_record {
  std::uint64_t index = 0; ///< This is the index of its first entry.
  bytes content;
};

/// A part of the log, and the state of the log at the same moment.
struct stored_page {
  bytes head; ///< This is empty before the first append.
  std::vector<stored_record> records;
  bool has_more = false;
  std::uint64_t snapshot_index = 0; ///< This is 0 if there is no snapshot.
  std::uint64_t snapshot_bytes = 0;
  std::uint64_t holder = 0;      ///< This member holds the lease, or it is 0.
  std::uint64_t holder_term = 0; ///< This differs for each holder.
};

class log_store {
public:
  virtual ~log_store() = default;

  /// Returns the records from this index on, including all that were appended before the call.
  virtual result<stored_page> read(std::uint64_t era, std::uint64_t index) = 0;
  /// Adds the record and replaces the head, if that still equals `expected`. Returns whether it
  /// did. After a failure the record may still be added.
  virtual result<bool> append(std::uint64_t era, byte_view expected, const stored_record& record,
                              byte_view head) = 0;
  /// Returns true if the head or the holder may have changed since the last call.
  virtual bool take_change() = 0;

  /// Replaces the snapshot, and deletes the records that the previous one covers.
  virtual result<void> save_snapshot(std::uint64_t era, std::uint64_t index, byte_view content) = 0;
  /// Fails with errc::not_found if there is none.
  virtual result<bytes> load_snapshot(std::uint64_t era) = 0;

  /// Takes the lease if it is free, or renews it, for `lease_life_ms` from the start of the call.
  /// Returns the holder's term, or 0 if another member holds it.
  virtual result<std::uint64_t> hold_lease(std::uint64_t era, std::uint64_t holder) = 0;
  virtual result<void> release_lease() = 0;

  /// Fails as append() would if the service is full or forbids writing. It stores nothing.
  virtual result<void> check_writable() = 0;
  /// Fails unless the service answers and has nothing of this era yet.
  virtual result<void> check_unused(std::uint64_t era) = 0;
  /// Makes all running and later calls fail at once.
  virtual void close() = 0;
};

inline constexpr std::uint64_t lease_life_ms = 3000;

} // namespace custos::cluster
