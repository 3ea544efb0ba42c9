#pragma once
// The HTTPS client for the site's sign-in provider. Strangers can cause its calls, so their number
// is limited. It is thread-safe.

#include "adapters/http/http.hpp"
#include "adapters/worker/worker.hpp"

#include <atomic>
#include <memory>
#include <string>

namespace custos::runtime {

class provider_client {
public:
  explicit provider_client(http::io_pool& pool);

  /// Sends the call, and runs `done` once. It trusts `ca`, or this machine's CAs if that is empty.
  /// Fails with errc::overloaded while too many calls are in flight.
  void send(const std::string& ca, http::call call, http::client::callback done);
  /// Ends the thread. Call it before the pool stops.
  void stop() { starter_.stop(); }

private:
  result<std::shared_ptr<http::client>> client_for(const std::string& ca);

  http::io_pool& pool_;
  std::atomic<std::size_t> in_flight_ = 0;
  std::string ca_;                       ///< Only the worker uses it.
  std::shared_ptr<http::client> client_; ///< Likewise.
  worker starter_;                       ///< Loading a machine's CAs would hold up a socket thread.
};

} // namespace custos::runtime
