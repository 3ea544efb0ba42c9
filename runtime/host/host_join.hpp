#pragma once
// The host's side of joining a trusted cluster (docs/decisions/0025): it shows the coordinator the
// secret of a join token over TLS with its own certificate on both ends, learns whom to obey, and
// asks for its configuration. Thread rule: any thread; `done` runs on a thread of the pool.

#include "adapters/http/http.hpp"
#include "adapters/json/json.hpp"
#include "runtime/host/host_managers.hpp"
#include "runtime/host/local_socket.hpp"

#include <functional>

namespace custos::runtime {

/// Who is joining.
struct joining_host {
  std::string name;
  std::string url; ///< where the coordinator reaches it: "https://host:port"
  http::tls_identity identity;
};

/// Errors: those of the token, of the coordinator, and of may_join(). What was done can be repeated
/// with the same token. When the coordinator could not configure the host, it is a member all the
/// same, and the error says so.
void join_coordinator(http::io_pool& pool, host_managers& managers, const joining_host& host,
                      std::string_view token, std::function<void(result<host_membership>)> done);

/// "https://address:port", for IPv6 too.
std::string host_url(const std::string& address, std::uint16_t port);

/// The operation of the local socket: {"op":"join","token":"...","url":"https://host:port"};
/// without `url` the host is where it says itself.
void answer_join(http::io_pool& pool, host_managers& managers, joining_host self,
                 json::object& asked, const local_responder& respond);

} // namespace custos::runtime
