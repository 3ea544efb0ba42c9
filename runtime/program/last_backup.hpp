#pragma once
// When a server last made a backup: kept beside its stores, in DATA_DIR/last-backup, so that it
// knows after a restart. Thread-safe.

#include "messages/protocol/backup_night.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace custos::runtime {

class last_backup {
public:
  explicit last_backup(const std::string& data_dir);

  /// Unix seconds; 0: never, as far as it knows.
  [[nodiscard]] std::int64_t at() const { return at_; }
  /// Waits for the disk. That it cannot be written is logged.
  void made(std::int64_t now);

  /// Returns the Unix time of the newest backup that a client has read back, or 0.
  [[nodiscard]] std::int64_t stored_at() const { return stored_at_; }
  /// Does what made() does, for a backup that was read back.
  void stored(std::int64_t now);

  /// Reads the outcome that `custos backup daily` has left because no coordinator answered.
  [[nodiscard]] std::optional<protocol::backup_night> unreported_night() const;

private:
  const std::string night_file_;
  const std::string file_;
  const std::string stored_file_;
  std::mutex writing_;
  std::atomic<std::int64_t> at_;
  std::atomic<std::int64_t> stored_at_;
};

} // namespace custos::runtime
