#pragma once
// The messages of a node's gateway actor. Its interface is in gateway_interface.hpp.

#include <cstdint>
#include <memory>

namespace custos::gateway {
struct admitted_call;
} // namespace custos::gateway

namespace custos::http {
struct tls_identity;
} // namespace custos::http

namespace custos {

/// Binds the API's port and starts the operators' listener, both with this certificate.
struct open_listeners {
  std::shared_ptr<const http::tls_identity> identity;
};
struct listeners_opened {
  std::uint16_t api_port = 0;
};

/// Permits the fast paths, and begins to accept the API's connections.
struct begin_serving {};
struct serving_begun {};

/// Gives new connections of both listeners another certificate.
struct replace_certificate {
  std::shared_ptr<const http::tls_identity> identity;
};
struct certificate_replaced {};

/// Carries a call that needs another actor, with its place under a limit and its callback.
struct route_call {
  std::shared_ptr<gateway::admitted_call> call;
};

/// Reminds the gateway to have the node's certificate checked.
struct certificate_check_due {};
/// Reminds the gateway to count the connections of the listener that is draining.
struct drain_check_due {};

} // namespace custos
