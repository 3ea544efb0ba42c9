#pragma once
// For the .cpp files of this room only: opens one connection to a server.

#include "adapters/http/context.hpp"
#include "messages/causes.hpp"

namespace custos::http::internal {

struct dial_options {
  url to;
  ssl_ctx_ptr tls;
  std::chrono::steady_clock::time_point deadline;
  /// This limit is separate, so that silent addresses do not use up the whole deadline.
  std::chrono::milliseconds connect_timeout{0};
  /// If this is not empty, the server's certificate must have one of these fingerprints.
  std::vector<crypto::sha256_digest> pinned;
  bool checks_dates = true;
  /// The protocols to offer with ALPN, in the format of RFC 7301, 3.1. It must outlive the dial.
  std::string_view protocols;
  /// How long to keep connecting if the server closes the connection during the TLS handshake.
  std::chrono::milliseconds redial_patience{0};
};

using connection_callback = std::function<void(result<std::shared_ptr<transport>>)>;

/// Connects and completes the TLS handshake. It calls `done` once, on the connection's thread.
void dial(io_pool& pool, dial_options options, connection_callback done);

/// Returns "scheme://host:port".
std::string origin_of(const url& where);

struct transfer_step {
  std::string_view words;
  cause if_broken = cause::none;
  cause if_late = cause::none;
};
inline constexpr transfer_step finding_step{"finding"};
inline constexpr transfer_step connecting_step{"connecting to"};
inline constexpr transfer_step handshake_step{"TLS handshake with", cause::handshake_failed};
inline constexpr transfer_step writing_step{"writing to"};
inline constexpr transfer_step reading_step{"reading from", cause::response_lost,
                                            cause::response_lost};

/// Returns the error for a step, which is a timeout if `is_late` is true.
error transfer_error(const std::string& origin, const transfer_step& step, error_code cause,
                     bool is_late);

} // namespace custos::http::internal
