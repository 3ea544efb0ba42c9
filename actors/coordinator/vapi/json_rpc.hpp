#pragma once
// vAPI over JSON-RPC 2.0, as VMware's SDKs speak it at POST /api. Each call is served as the call
// of REST that it stands for: with the same privileges, limits, tasks and audit records.

#include "actors/coordinator/vapi/contract_calls.hpp"
#include "adapters/http/http.hpp"

#include <string_view>

namespace custos::coordinator::vapi {

/// A larger call is parsed only after its caller has been authenticated.
inline constexpr std::size_t anonymous_call_bytes_max = 64U << 10U;

/// Thread-safe.
class json_rpc {
public:
  /// The contract as JSON text, and what serves REST.
  json_rpc(std::string_view contract, http::handler rest)
      : calls_(contract), rest_(std::move(rest)) {}

  /// Answers with 200 and a result, which may be a typed error; with 400 where `request` is no
  /// call of vAPI.
  void handle(http::request&& request, const http::responder& respond) const;

private:
  /// Asks REST who the caller is, and serves the call only if it knows.
  void serve_if_authenticated(http::request&& request, const http::responder& respond) const;
  void serve(http::request&& request, const http::responder& respond) const;

  contract_calls calls_;
  http::handler rest_;
};

} // namespace custos::coordinator::vapi
