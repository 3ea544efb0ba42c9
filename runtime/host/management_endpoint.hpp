#pragma once
// Receives the coordinator's calls: on a port of this host, or over a connection that the agent
// opens to the coordinator. It is thread-safe.

#include "adapters/http/reversed.hpp"
#include "runtime/host/host_managers.hpp"
#include "runtime/host/host_process.hpp"

namespace custos::runtime {

class management_endpoint {
public:
  /// The pool, the options and the managers must outlive this object.
  management_endpoint(http::io_pool& pool, const host_options& options, host_managers& managers,
                      http::tls_identity identity, http::handler handle)
      : pool_(pool), options_(options), managers_(managers), identity_(std::move(identity)),
        handle_(std::move(handle)) {}

  /// Binds the port if the options or the membership need one. Fails if it cannot be bound.
  result<void> bind();
  /// Accepts calls on the port, if there is one, and connects if the host is outbound.
  result<void> start();

  /// Returns the URL of the listener, or protocol::outbound_url if there is none.
  [[nodiscard]] std::string url() const;
  /// Starts the listener unless it is running. Fails if --listen is "none" or the port is taken.
  result<void> listen();
  /// Connects or disconnects after the host has joined or left.
  result<void> follow_membership();

  /// Waits briefly for the calls on outbound connections. Returns the listener for the caller to
  /// drain, or null if there is none.
  http::server* stop();

private:
  result<void> bind_locked();
  void start_listener();

  http::io_pool& pool_;
  const host_options& options_;
  host_managers& managers_;
  const http::tls_identity identity_;
  const http::handler handle_;
  mutable std::mutex mutex_; ///< This guards the members below.
  std::unique_ptr<http::server> listener_;
  std::string listener_address_;
  std::unique_ptr<http::reversed_server> outbound_;
};

} // namespace custos::runtime
