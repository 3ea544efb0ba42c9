#pragma once
// Lines on their way to a descriptor. A thread of their own writes them, so that whoever logs never
// waits for whoever reads: a pipe that is full, a terminal that is stopped, a disk that stalls.
// Thread-safe.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace custos::runtime {

/// Octets that may wait for a reader; lines beyond it are dropped and counted.
inline constexpr std::size_t log_waiting_bytes_max = 1U << 20U;

class log_writer {
public:
  /// `loss` makes the line that tells how many were dropped; it takes their place.
  log_writer(int descriptor, std::function<std::string(std::uint64_t)> loss);
  /// Does not wait: what has to be written is flushed first. The descriptor has to stay open for as
  /// long as somebody may read from it.
  ~log_writer();
  log_writer(const log_writer&) = delete;
  log_writer& operator=(const log_writer&) = delete;

  /// `line` without its end.
  void put(std::string_view line);
  /// Blocks until all lines are written; false: `longest` has passed before.
  bool flush(std::chrono::milliseconds longest);

private:
  struct state;
  std::shared_ptr<state> state_;
};

} // namespace custos::runtime
