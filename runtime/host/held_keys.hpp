#pragma once
// Finds the keys in the host's ciphertext files. Thread-safe.

#include "messages/protocol/held_key.hpp"

#include <atomic>
#include <memory>
#include <set>

namespace custos::runtime {

class held_file_keys {
public:
  struct scan {
    std::int64_t at = 0;
    std::size_t files = 0;
    std::set<protocol::held_key> keys;
    std::int64_t unreadable = 0; ///< Counts files and folders.
  };

  explicit held_file_keys(std::vector<std::string> places) : places_(std::move(places)) {}

  /// Reads the files. With over 100 of them, the answer may be five minutes old. `now` is the Unix
  /// time.
  scan read(std::int64_t now);

private:
  const std::vector<std::string> places_;
  std::atomic<std::shared_ptr<const scan>> last_;
};

} // namespace custos::runtime
