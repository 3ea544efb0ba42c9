#pragma once
// Finds the primary keys that the host's ciphertext files need. Thread-safe.

#include "messages/protocol/held_key.hpp"

#include <atomic>
#include <memory>
#include <set>

namespace custos::runtime {

class held_file_keys {
public:
  explicit held_file_keys(std::vector<std::string> places) : places_(std::move(places)) {}

  /// Returns the keys of the files that can be read; the rewrap reports the others. With over 100
  /// files, the answer may be five minutes old. `now` is the Unix time.
  std::set<protocol::held_key> read(std::int64_t now);

private:
  struct scan {
    std::int64_t at = 0;
    std::size_t files = 0;
    std::set<protocol::held_key> keys;
  };
  const std::vector<std::string> places_;
  std::atomic<std::shared_ptr<const scan>> last_;
};

} // namespace custos::runtime
