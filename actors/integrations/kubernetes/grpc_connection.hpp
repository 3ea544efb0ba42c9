#pragma once
// The server side of unary gRPC calls without TLS. nghttp2 speaks HTTP/2. Messages are wiped.

#include "actors/integrations/conversation.hpp"
#include "messages/error.hpp"

#include <functional>

namespace custos::integrations {

/// Kubernetes may send up to 32 KiB of annotations.
inline constexpr std::size_t grpc_request_bytes_max = 64U << 10U;
inline constexpr std::uint32_t grpc_streams_max = 64;

/// Returns the response message for a request message. An error becomes the call's gRPC status.
using grpc_handler =
    std::function<result<crypto::wiped_bytes>(std::string_view path, byte_view request)>;

/// Returns the protocol for a new connection. It serves one call at a time, oldest first, and
/// skips calls that the client has cancelled.
std::unique_ptr<conversation> accept_grpc(grpc_handler handler);

} // namespace custos::integrations
