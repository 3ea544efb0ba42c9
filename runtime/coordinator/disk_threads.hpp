#pragma once
// Threads of the coordinator for what may wait for its disk: sockets, actors and checks of
// passwords never do.

#include "actors/coordinator/ports.hpp"
#include "runtime/server/bridge.hpp"

#include <boost/asio/thread_pool.hpp>
#include <cstddef>

namespace custos::runtime {

/// Calls that may have begun or wait for their turn; beyond it they are refused at once.
inline constexpr std::size_t disk_calls_max = 256;

/// The stores write one change after another: more threads would only wait in one more place.
inline constexpr std::size_t disk_threads_count = 4;

class disk_threads {
public:
  /// For as long as this object lives, stopped or not.
  [[nodiscard]] coordinator::disk_port port();
  /// Blocks until what runs has ended; what waits for its turn, or comes later, never runs.
  /// Idempotent.
  void stop();

private:
  admission calls_{disk_calls_max};
  boost::asio::thread_pool threads_{disk_threads_count};
};

} // namespace custos::runtime
