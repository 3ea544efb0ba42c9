#pragma once
// A node's two listeners, from binding their ports to draining them.

#include "adapters/http/http.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace custos::gateway {

/// Returns the limits and timeouts of the API's listener. The caller adds where it listens.
http::server_options api_listener_options();

struct listener_plan {
  using opener = std::function<result<std::unique_ptr<http::server>>(const http::tls_identity&)>;

  /// Binds the API's port, but does not accept connections yet.
  opener bind_api;
  /// Starts the operators' listener. It returns null if that listener is turned off.
  opener start_operations;
  std::chrono::milliseconds api_drain_time{0};
  std::chrono::milliseconds operations_drain_time{0};
};

/// It is not thread-safe, and no function waits for a connection.
class listeners {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit listeners(listener_plan plan) : plan_(std::move(plan)) {}

  /// Opens both listeners and returns the API's port. `on_bound` gets the API's listener before the
  /// operators' listener starts. If either fails, neither stays open.
  result<std::uint16_t>
  open(const http::tls_identity& identity,
       const std::function<void(const std::shared_ptr<http::server>&)>& on_bound);
  /// Returns true if the API's port is bound, and neither accept() nor drain() has been called.
  [[nodiscard]] bool is_waiting() const { return phase_ == phase::bound; }
  [[nodiscard]] bool is_accepting() const { return phase_ == phase::accepting; }
  /// Begins to accept the API's connections. is_waiting() must be true.
  void accept();
  /// Gives both listeners a certificate for new connections, and returns the first failure.
  result<void> set_identity(const http::tls_identity& identity);
  /// Begins or continues to drain, and returns true when that is over. The API goes first, so that
  /// operators can watch it. Each listener has until its connections end or its time is over.
  bool drain(time_point now);
  /// Closes both listeners at once.
  void close();

private:
  enum class phase : std::uint8_t {
    unopened,
    bound,
    accepting,
    draining_api,
    draining_operations,
    ended
  };

  void begin_to_drain(phase next, http::server* server, time_point until);
  [[nodiscard]] bool has_drained(const http::server* server, time_point now) const;

  listener_plan plan_;
  phase phase_ = phase::unopened;
  std::shared_ptr<http::server> api_;
  std::unique_ptr<http::server> operations_;
  time_point drain_deadline_;
};

} // namespace custos::gateway
