#pragma once
// A blocking client for a cluster of etcd. It uses one member at a time, and changes to the next
// after a call has failed. It never repeats a call. It is thread-safe.

#include "adapters/etcd/grpc_channel.hpp"
#include "adapters/etcd/messages.hpp"

#include <atomic>
#include <mutex>

namespace custos::etcd {

struct client_options {
  std::vector<http::url> members; ///< There must be at least one.
  std::string trusted_pem;
  /// Returns the client certificate for each new connection, so that a renewed one is used.
  std::function<result<http::tls_identity>()> identity;
};

class client {
public:
  explicit client(client_options options) : options_(std::move(options)) {}
  ~client();
  client(const client&) = delete;
  client& operator=(const client&) = delete;

  /// Runs a transaction, whose reads are linearizable. Fails as grpc_channel::call does, and with
  /// errc::malformed if the reply lacks a range. After a failure it may still have run.
  result<transaction_reply> run(const transaction& request);

  result<lease_reply> grant_lease(std::int64_t life_s);
  /// Succeeds even if the lease has expired: check `life_s`.
  result<lease_reply> renew_lease(std::int64_t id);
  result<void> revoke_lease(std::int64_t id);

  /// Watches these keys, unless a watch of them is running. Call it regularly: a watch ends with
  /// its connection.
  void watch(const get_range& keys);
  /// Returns true if a watched key has changed since the last call. etcd can lose such events, so
  /// callers must also read on a timer. This does not block.
  bool take_change() { return has_change_.exchange(false); }

  /// Makes all running and later calls fail at once.
  void close();
  [[nodiscard]] std::size_t member_count() const { return options_.members.size(); }

private:
  result<std::shared_ptr<grpc_channel>> channel();
  result<bytes> call(const char* method, const std::string& message);

  const client_options options_;
  std::atomic<bool> has_change_ = false;
  std::atomic<int> watches_ = 0;
  http::io_pool pool_{1};
  std::mutex mutex_; ///< This guards the members below.
  std::shared_ptr<grpc_channel> channel_;
  std::size_t next_member_ = 0;
  std::string watched_;
  bool is_closed_ = false;
};

} // namespace custos::etcd
