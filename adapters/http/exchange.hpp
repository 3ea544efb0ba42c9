#pragma once
// For the .cpp files of this room only: sends one request and reads its response.

#include "adapters/http/dial.hpp"

namespace custos::http::internal {

/// Supplies the connections for calls. It is thread-safe.
class connection_source {
public:
  virtual ~connection_source() = default;
  /// Returns an idle connection that has nothing unread, or null if there is none.
  virtual std::shared_ptr<transport> take(const std::string& origin) = 0;
  /// Takes back a connection that can carry another call.
  virtual void keep(const std::string& origin, std::shared_ptr<transport> stream) = 0;
  /// Calls `done` with another connection, or with an error by the deadline.
  virtual void open(const url& to, std::chrono::steady_clock::time_point deadline,
                    connection_callback done) = 0;
};

struct exchange_order {
  std::shared_ptr<connection_source> source;
  call request;
  url to;
  std::string origin; ///< This names the server in errors and for the source.
  std::size_t body_bytes_max = 0;
  client::callback done;
};

/// Makes the call as http::client::send describes it.
void start_exchange(exchange_order order);

/// Sends a call and blocks until it has ended.
result<response> wait_for_call(client& sender, call request);

} // namespace custos::http::internal
