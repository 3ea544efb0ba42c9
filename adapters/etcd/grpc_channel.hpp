#pragma once
// One gRPC connection over TLS. All functions may be called from any thread outside the pool.

#include "adapters/tls/stream.hpp"

namespace custos::etcd {

/// The largest message that is accepted from a server.
inline constexpr std::size_t grpc_message_bytes_max = 32U << 20U;

/// Splits the body of a gRPC stream into its messages.
class grpc_framing {
public:
  /// Returns the messages that `piece` completes. Fails with errc::malformed for a compressed
  /// message, and with errc::too_large.
  result<std::vector<bytes>> take(byte_view piece);

private:
  bytes pending_;
};

class grpc_channel {
public:
  /// Starts to connect. Calls may begin at once, and fail if the connection does.
  static std::shared_ptr<grpc_channel> open(http::io_pool& pool, tls::stream_options options);
  virtual ~grpc_channel() = default;

  /// Sends one message and waits for the reply. Fails with errc::timeout if nothing arrives for
  /// `silence_max`, with errc::unavailable if another server may succeed, and with
  /// errc::storage_failure if the server has no space.
  virtual result<bytes> call(const std::string& method, byte_view message,
                             std::chrono::milliseconds silence_max) = 0;
  /// Sends one message and keeps the stream open. `on_reply` must not block or use the channel. It
  /// is called for each reply with true, and once with false when the stream has ended.
  virtual void subscribe(const std::string& method, byte_view message,
                         std::function<void(bool)> on_reply) = 0;
  virtual void close() = 0;
};

} // namespace custos::etcd
