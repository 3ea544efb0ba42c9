#include "runtime/integrations/connections.hpp"

#include "runtime/program/log.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <list>
#include <poll.h>
#include <sys/socket.h>
#include <thread>

namespace custos::integrations {

namespace {

using steady = std::chrono::steady_clock;

constexpr std::chrono::seconds authentication_time_max{10};
constexpr timeval send_time_max{10, 0};
constexpr std::chrono::milliseconds accept_pause{100};
constexpr std::size_t receive_bytes_max = 16U << 10U;

struct served_connection {
  files::descriptor socket;
  steady::time_point accepted = steady::now();
  std::atomic<steady::time_point> last_served{accepted};
  std::atomic<bool> is_authenticated = false;
  std::atomic<bool> is_being_served = false;
};

/// Returns the number of bytes read, or nullopt if the connection has ended or timed out.
std::optional<std::size_t> receive_input(const served_connection& from, next_step next,
                                         std::span<std::uint8_t> room) {
  if (next == next_step::proceed)
    return 0;
  if (!from.is_authenticated) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(
        from.accepted + authentication_time_max - steady::now());
    pollfd input{from.socket.get(), POLLIN, 0};
    if (left.count() <= 0 || ::poll(&input, 1, static_cast<int>(left.count())) <= 0)
      return std::nullopt;
  }
  const auto size = ::recv(from.socket.get(), room.data(), room.size(),
                           next == next_step::check_for_input ? MSG_DONTWAIT : 0);
  if (size < 0 && (errno == EAGAIN || errno == EINTR))
    return 0;
  return size > 0 ? std::optional(static_cast<std::size_t>(size)) : std::nullopt;
}

std::atomic<bool> is_finishing = false;
std::atomic<std::size_t> calls_in_flight = 0;

/// Counts one step of a conversation, up to the end of its answer.
struct call_in_flight {
  call_in_flight() { ++calls_in_flight; }
  ~call_in_flight() { --calls_in_flight; }
  call_in_flight(const call_in_flight&) = delete;
  call_in_flight& operator=(const call_in_flight&) = delete;
};

void converse(served_connection& with, conversation& protocol) {
  crypto::wiped_bytes room(receive_bytes_max);
  for (auto next = next_step::proceed; next != next_step::close;) {
    const auto size = receive_input(with, next, room);
    const call_in_flight counted;
    if (!size || (is_finishing && next == next_step::wait_for_input))
      return;
    crypto::wiped_bytes output;
    with.is_being_served = true;
    next = protocol.step(byte_view(room).first(*size), output);
    crypto::wipe(room.data(), *size);
    with.is_authenticated = protocol.is_authenticated();
    if (with.is_authenticated)
      with.last_served = steady::now();
    with.is_being_served = false;
    if (!files::write_all(with.socket.get(), output))
      return;
  }
}

class connection_table {
public:
  explicit connection_table(std::size_t connections_max) : connections_max_(connections_max) {}

  void add(files::descriptor socket, std::unique_ptr<conversation> protocol) {
    std::unique_lock lock(mutex_);
    if (all_.size() >= connections_max_ && !evict_one(lock))
      return;
    const auto place = all_.emplace(all_.end());
    place->socket = std::move(socket);
    try {
      std::thread([this, place, protocol = std::move(protocol)] {
        converse(*place, *protocol);
        const std::lock_guard guard(mutex_);
        all_.erase(place);
        has_room_.notify_one();
      }).detach();
    } catch (const std::system_error& e) {
      all_.erase(place);
      runtime::log_warning("connection.refused", {{"detail", e.what()}});
    }
  }

private:
  /// Returns false if no connection could be evicted.
  bool evict_one(std::unique_lock<std::mutex>& lock) {
    const auto& victim = *std::ranges::min_element(all_, {}, [](const served_connection& one) {
      return std::tuple(one.is_being_served.load(), one.is_authenticated.load(),
                        one.last_served.load());
    });
    if (victim.is_being_served)
      return false;
    ::shutdown(victim.socket.get(), SHUT_RDWR);
    return has_room_.wait_for(lock, std::chrono::seconds(1),
                              [this] { return all_.size() < connections_max_; });
  }

  const std::size_t connections_max_;
  std::mutex mutex_;
  std::condition_variable has_room_;
  std::list<served_connection> all_;
};

} // namespace

void finish_calls(std::chrono::seconds time_max) {
  constexpr std::chrono::milliseconds pause{20};
  is_finishing = true;
  const auto deadline = steady::now() + time_max;
  // A call that takes several steps is not counted for a moment between them.
  for (unsigned idle = 0; idle < 2 && steady::now() < deadline; std::this_thread::sleep_for(pause))
    idle = calls_in_flight == 0 ? idle + 1 : 0;
}

void serve_connections(const std::vector<files::descriptor>& listeners, std::size_t connections_max,
                       const conversation_source& accept) {
  connection_table table(connections_max);
  std::vector<pollfd> polled;
  polled.reserve(listeners.size());
  for (const auto& listener : listeners)
    polled.push_back({listener.get(), POLLIN, 0});
  for (;;) {
    ::poll(polled.data(), polled.size(), -1);
    for (const auto& listener : listeners) {
      files::descriptor socket(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
      if (socket && ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &send_time_max,
                                 sizeof send_time_max) == 0) {
        table.add(std::move(socket), accept());
      } else if (errno != EAGAIN && errno != ECONNABORTED) {
        runtime::log_warning("connection.refused", {{"detail", files::reason()}});
        std::this_thread::sleep_for(accept_pause); // The system is out of files or memory.
      }
    }
  }
}

} // namespace custos::integrations
