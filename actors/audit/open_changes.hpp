#pragma once
// The changes that have begun, and whose audit records are not on disk yet (docs/decisions/0064).
// They are in a file beside the log, so the next start records those that a crash has interrupted.
// Thread-safe.

#include "actors/audit/audit_log.hpp"
#include "adapters/files/descriptor.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>

namespace custos::audit {

/// The outcome in the record of a change that a crash or a lost majority has interrupted.
inline constexpr std::string_view unknown_outcome = "unknown";
/// The action of such a record at a node, unless the route has described its change.
inline constexpr const char* interrupted_call_action = "cluster.call";

class open_changes {
public:
  struct dependencies {
    /// Calls back when the log has written the records that it has now, or with false if it cannot.
    std::function<void(std::function<void(bool is_on_disk)>)> after_flush;
    /// Is called when the file cannot be written. A change must not fail for that.
    std::function<void(const error&)> complain;
  };

  /// Appends the changes that the last process left in `data_dir` to `log`, and empties the file.
  /// If the log cannot be written, they stay for the next start.
  static std::shared_ptr<open_changes> open(const std::filesystem::path& data_dir, audit_log& log,
                                            std::int64_t now, dependencies given);

  /// Returns the number of a new change.
  std::uint64_t next_number();
  /// Sets the records that stand for a change if it is interrupted. Call it before the change has
  /// any effect, and again when more is known.
  void describe(std::uint64_t number, const std::vector<audit_record>& records);
  /// Calls `done` when the change's own records, which the log must have by now, are on disk.
  void finish(std::uint64_t number, std::function<void()> done);

private:
  open_changes(std::filesystem::path file, dependencies given)
      : path_(std::move(file)), deps_(std::move(given)) {}
  void append(const std::string& line);
  /// Replaces the file with one that has only the open changes.
  void compact();
  void close(std::uint64_t number);

  const std::filesystem::path path_;
  const dependencies deps_;
  std::mutex mutex_; ///< Guards the following members.
  files::descriptor file_;
  std::size_t appended_bytes_ = 0; ///< Since the file was last compacted.
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, std::string> lines_; ///< The last description of each open change.
};

} // namespace custos::audit
