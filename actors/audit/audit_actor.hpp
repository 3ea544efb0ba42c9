#pragma once
// The audit log as an actor. Records that arrive while the disk is busy are written and synced
// together: one fdatasync answers all of them. Of callers who have proved no name most are only
// counted (strangers.hpp): an append is then answered with the number of the last record.

#include "actors/audit/audit_log.hpp"
#include "actors/audit/gauges.hpp"
#include "actors/audit/inbox.hpp"
#include "messages/clock.hpp"
#include "messages/interfaces.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

namespace custos::audit {

/// Records acknowledged by one sync at most.
inline constexpr std::size_t records_per_sync_max = 1024;
/// A checkpoint is signed behind so many records, or so long after the first of them.
inline constexpr std::uint64_t records_per_checkpoint = 1000;
inline constexpr std::chrono::seconds checkpoint_interval{300};
/// While writing fails it is tried so often, whether there are records or not.
inline constexpr std::chrono::seconds retry_interval{5};

struct audit_dependencies {
  clock_source now;
  std::shared_ptr<audit_gauges> gauges;
  /// Read whenever a recorder says so. May be null.
  std::shared_ptr<inbox> records;
  /// Told when writing fails; must not depend on this actor (standard error, the process log).
  std::function<void(std::string_view message)> complain;
  /// If this is set, callers that wait for a record get their answer only after it has returned
  /// true for that record, which means that another machine has it. It may block for a few seconds.
  std::function<bool(std::uint64_t sequence)> await_copy = {};
};

/// `log` was opened by the caller, who can so refuse to start on a damaged log. Detached: it writes
/// files. Stop it with drain, then an exit message.
audit_api spawn_audit(caf::actor_system& system, audit_log log, audit_dependencies given);
/// On the system's scheduler instead: for deterministic tests.
audit_api spawn_audit_scheduled(caf::actor_system& system, audit_log log, audit_dependencies given);

/// Puts records on the log from any thread: for those who answer thousands of calls a second and
/// so do without a message for each. `records` is the log's own inbox. Without `done` the record is
/// written within some milliseconds, with others. May outlive the log, and then does nothing.
using recorder = std::function<void(audit_record, std::function<void(bool on_record)> done)>;
recorder recorder_of(const audit_api& log, std::shared_ptr<inbox> records);

/// Returns a function for open_changes::dependencies::after_flush. It keeps a reference to `log`,
/// which may be spawned later.
std::function<void(std::function<void(bool is_on_disk)>)>
flusher_of(const audit_api& log, std::shared_ptr<inbox> records);

} // namespace custos::audit
