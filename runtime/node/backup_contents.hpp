#pragma once
// The native primary keys in this node's newest backup. An undo can bring back a provider that the
// backup lacks, although its keys were confirmed long ago. Thread-safe.

#include "messages/config.hpp"

#include <atomic>
#include <memory>

namespace custos::runtime {

class backup_contents {
public:
  /// Reads the list that the node has stored, if there is one.
  explicit backup_contents(const std::string& data_dir);

  /// Remembers the keys of a backup that was just made, and does not count yet.
  void made(const config_snapshot& config);
  /// Lets that backup count, and waits for the disk. A failure to write is logged.
  void count();
  /// Returns the providers with a confirmed key that the backup lacks. There are none if its keys
  /// are unknown, as after an upgrade.
  [[nodiscard]] std::vector<std::string> lacking(const config_snapshot& config) const;

private:
  const std::string file_;
  /// Each has a line for every key, and is null if the keys are unknown.
  std::atomic<std::shared_ptr<const std::string>> made_, counted_;
};

} // namespace custos::runtime
