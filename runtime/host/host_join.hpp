#pragma once
// The host's side of joining a trusted cluster (docs/decisions/0025): it shows the coordinator the
// secret of a join token over TLS with its own certificate on both ends, learns whom to obey, and
// asks for its configuration. Thread rule: any thread.

#include "adapters/json/json.hpp"
#include "runtime/host/local_socket.hpp"
#include "runtime/host/management_endpoint.hpp"
#include "runtime/server/bridge.hpp"

namespace custos::runtime {

/// The parts of the agent that a join uses. They must outlive it.
struct joining_host {
  std::string name;
  http::tls_identity identity;
  http::io_pool& pool;
  host_managers& managers;
  management_endpoint& endpoint;
  bridge& calls;
  managed_tpm_api tpm;
};

/// Answers the local socket's {"op":"join","token":"...","url":"https://host:port"}. Without `url`,
/// the host registers its listener, or connects to the coordinator if it has none. A failed join
/// can be repeated with the same token. If only the configuration fails, the host is a member, and
/// the error reports that.
void answer_join(const joining_host& self, json::object& asked, const local_responder& respond);

} // namespace custos::runtime
