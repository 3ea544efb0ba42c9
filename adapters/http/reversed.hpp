#pragma once
// HTTPS over a connection that the server has opened, for servers that accept no connection.
//
// The server connects to the client's listener and offers `reversed_protocol` with ALPN. After the
// TLS handshake the two change roles: the listener's side sends requests, and the other side
// answers them. See docs/decisions/0046.

#include "adapters/http/http.hpp"

namespace custos::http {

/// The protocol list for ALPN, in the format of RFC 7301, 3.1.
inline constexpr std::string_view reversed_protocol = "\x11"
                                                      "custos-reversed/1";

/// Returns a client that never connects, and uses the connections that `accept_reversed` gives to
/// it. The `url` of its calls is only a path. A call waits for a connection until its timeout, but
/// fails at once if calls have found none for 15 seconds. Errors use `name` for the server.
std::shared_ptr<client> create_reversed_client(io_pool& pool, std::string name);

/// Returns the result of `create_reversed_client` for the server with this certificate, or null if
/// that server is unknown. `remote` is the address and port from which it has connected.
using reversed_client_finder =
    std::function<std::shared_ptr<client>(const crypto::certificate&, std::string_view remote)>;

/// Lets a TLS listener accept reversed connections, on which it identifies itself with `identity`.
/// They do not count towards its connection limit. Call this before the listener starts.
result<void> accept_reversed(server& listener, const tls_identity& identity,
                             reversed_client_finder find);

struct reversed_server_options {
  std::string url; ///< The client's listener, as https://host:port.
  tls_identity identity;
  server_options limits; ///< Only its limits for sizes and for the time of a request are used.
  /// A connection is closed unless this accepts the certificate of the other side.
  std::function<result<void>(const crypto::certificate&,
                             const std::vector<crypto::certificate>& links)>
      check_peer;
  /// This receives each new reason for having no connection, and the first call after it.
  std::function<void(const result<void>&)> report;
  /// If this is set, it returns more URLs of the same client. They are tried in turn after a
  /// failure.
  std::function<std::vector<std::string>()> other_urls = {};
};

/// Keeps an idle connection open to its client and answers the requests on it. It reconnects until
/// it is destroyed. Requests that have begun by then still get their answers.
class reversed_server {
public:
  /// Fails if the URL or the identity is invalid. It does not wait for the first connection.
  static result<std::unique_ptr<reversed_server>> start(io_pool& pool,
                                                        reversed_server_options options, handler h);
  virtual ~reversed_server() = default;
  /// Stops connecting, and blocks until all requests are answered or the time has passed.
  virtual void drain(std::chrono::milliseconds deadline) = 0;
};

} // namespace custos::http
