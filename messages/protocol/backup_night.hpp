#pragma once
// The receipt for a stored backup, and the outcome of a daily one.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

/// With this parameter, a backup does not count until its receipt arrives.
inline constexpr const char* sends_receipt_parameter = "sends-receipt";
inline constexpr const char* cluster_receipts_path = "/cluster/v1/backup/receipts";
inline constexpr const char* backup_mark_path = "/cluster/v1/backup/mark";
/// A node also seals a backup for the public key in this parameter, DER in base64url.
inline constexpr const char* also_for_parameter = "also-for";
/// With this parameter, a coordinator also seals a backup for the site's recovery key.
inline constexpr const char* with_recovery_parameter = "with-recovery";
/// A backup_night in the node's data folder, which no coordinator has received.
inline constexpr const char* unreported_night_file = "unreported-night";
inline constexpr std::size_t night_problem_bytes_max = 400;

/// The outcome of `custos backup daily` on one server.
struct backup_night {
  std::string server;     ///< The coordinator sets this from the caller's key.
  std::int64_t at = 0;    ///< The coordinator sets this from its own clock.
  bool is_stored = false; ///< Both files were written and read back.
  std::string problem;    ///< If the files are stored, a later step such as the hook has failed.
  bool is_hook_running = false; ///< Another report follows, unless the program is ended first.
  bool is_copied = false;  ///< Both files are at the site's destination, or a hook has succeeded.
  bool is_awaited = false; ///< The server has never reported, and `at` is when the wait began.
  friend bool operator==(const backup_night&, const backup_night&) = default;
};
BOOST_DESCRIBE_STRUCT(backup_night, (),
                      (server, at, is_stored, problem, is_hook_running, is_copied, is_awaited))

/// The outcome of `custos backup rehearse`, as that command has reported it.
struct backup_rehearsal {
  std::int64_t at = 0; ///< The coordinator sets this from its own clock.
  std::string by = {}; ///< The coordinator sets this from the caller.
  std::int64_t backup_created = 0;
  std::int64_t opened = 0, failed = 0, not_tried = 0; ///< Numbers of keys.
  bool is_remote = false;                             ///< The backup was read from S3 or SFTP.
  bool has_passed = false;
  std::string problem = {}; ///< Why it has ended before it could try a key.
  friend bool operator==(const backup_rehearsal&, const backup_rehearsal&) = default;
};
BOOST_DESCRIBE_STRUCT(backup_rehearsal, (),
                      (at, by, backup_created, opened, failed, not_tried, is_remote, has_passed,
                       problem))

} // namespace custos::protocol
