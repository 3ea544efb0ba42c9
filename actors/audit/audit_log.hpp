#pragma once
// The files of the audit log: DIR/audit.jsonl is written, full files are kept beside it as
// DIR/audit-NNNNNNNNNNNNNNNNNNNN.jsonl, named by their last record's number. The chain goes on
// over files and restarts. A log that signs has a checkpoint where it begins, where a process
// began to write behind records that were not signed yet, and at the end of each full file.
// Blocking; not thread-safe. One process at a time (a lock on DIR/audit.lock).

#include "actors/audit/chain.hpp"
#include "actors/audit/checkpoint.hpp"
#include "actors/audit/log_files.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

namespace custos::audit {

/// Octets of records that are written and synced at once (the last one may exceed it).
inline constexpr std::size_t group_bytes_max = 1U << 20U;

struct log_limits {
  std::uint64_t file_bytes_max = 64U << 20U; ///< then a new file is begun
  /// What is left of the disk, or of a small one the last tenth, is for records that have to be
  /// written.
  std::uint64_t reserve_bytes_max = 256U << 20U;
};

class audit_log {
public:
  /// Opens or creates the log and finds where the chain stands. The last line is verified; a last
  /// line that was never finished (power loss: it was never acknowledged either) is cut off and its
  /// loss recorded. Without `identity` nothing is signed. Errors: corrupted, storage_failure,
  /// already_exists (another process has it), those of sign_checkpoint.
  static result<audit_log> open(std::filesystem::path directory, std::int64_t now,
                                log_limits limits = {}, log_identity_source identity = {});

  /// Opens or creates a copy of another log, to which only append_copied() adds records.
  static result<audit_log> open_copy(std::filesystem::path directory, log_limits limits = {});

  /// Puts a line of the other log, without its line feed, into the buffer. An empty copy can begin
  /// with any record. Fails with errc::corrupted if the line is damaged, and with
  /// errc::revision_conflict if it does not continue the chain.
  result<void> append_copied(std::string_view line);
  /// Returns true if a copy must be synced before the next line: its buffer is full, or its file is
  /// full and ends with a checkpoint, as the full files of every log do.
  [[nodiscard]] bool needs_sync() const {
    return buffer_.size() >= group_bytes_max || is_file_complete(size_ + buffer_.size());
  }

  /// Puts a record into the buffer; gives its number. It counts when sync() has succeeded. The
  /// caller syncs when buffered_bytes() reaches group_bytes_max.
  std::uint64_t append(const audit_record& record, std::int64_t now,
                       std::size_t detail_max = detail_bytes_max);
  /// Puts a checkpoint of everything before it into the buffer.
  result<void> append_checkpoint(std::int64_t now);
  /// Records behind the last checkpoint; 0 if nothing is signed here.
  [[nodiscard]] std::uint64_t unsigned_records() const {
    return identity_ ? head_.sequence - signed_through_ : 0;
  }
  /// Writes the buffer and syncs it to disk (fdatasync). After a failure nothing of the buffer
  /// counts: the chain is back at its last durable record, and the next attempt begins by cutting
  /// off whatever of it reached the file.
  result<void> sync();

  [[nodiscard]] const chain_head& head() const { return head_; }
  [[nodiscard]] std::size_t buffered_bytes() const { return buffer_.size(); }
  /// Whether there is more room on the disk than the reserve.
  [[nodiscard]] bool has_spare_room() const;
  /// Why the last attempt to begin a new file failed; the log then goes on in the old one.
  [[nodiscard]] const std::optional<error>& rotation_failure() const { return rotation_failure_; }

private:
  audit_log() = default;
  /// Returns the number of bytes of an unfinished last line that it cut off.
  result<std::uint64_t> open_files(std::filesystem::path directory, log_limits limits);
  [[nodiscard]] bool is_file_complete(std::uint64_t size) const {
    return size >= limits_.file_bytes_max && (!is_copy_ || signed_through_ == head_.sequence);
  }
  result<void> find_end();
  result<void> write_buffer();
  result<void> flush();
  result<void> rotate();

  std::filesystem::path directory_;
  std::filesystem::path active_; ///< directory / active_file_name
  log_limits limits_;
  descriptor lock_;
  descriptor file_;
  chain_head head_;    ///< with everything in the buffer
  chain_head durable_; ///< as far as synced
  log_identity_source identity_;
  std::uint64_t signed_through_ = 0;         ///< number of the last checkpoint's record
  std::uint64_t durable_signed_through_ = 0; ///< as far as synced
  std::int64_t last_time_ = 0;               ///< of the newest record
  std::uint64_t size_ = 0;                   ///< of the file, as far as synced
  std::string buffer_;
  bool is_copy_ = false;
  bool dirty_ = false; ///< the file may hold more than `size_`: cut before the next write
  std::optional<error> rotation_failure_;
};

} // namespace custos::audit
