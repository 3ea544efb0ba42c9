#pragma once
// Holds the connections of hosts that connect to the coordinator. It is thread-safe.

#include "actors/coordinator/members/inventory.hpp"
#include "adapters/http/http.hpp"

namespace custos::runtime {

class outbound_hosts {
public:
  outbound_hosts(http::io_pool& pool, std::shared_ptr<const coordinator::inventory> known)
      : pool_(pool), known_(std::move(known)) {}

  /// Returns the client for the host with this certificate, given in PEM. Returns null if the
  /// inventory has no such outbound host.
  std::shared_ptr<http::client> find(std::string_view certificate);

  /// Closes the connections of hosts that have been removed or have another certificate.
  void forget_removed();

  /// Returns the extra time that a call to these members needs because all outbound hosts are still
  /// reconnecting after the coordinator's start. It is zero later, or if none of them is outbound.
  [[nodiscard]] std::chrono::milliseconds
  reconnection_time(const std::vector<coordinator::member>& members) const;

private:
  http::io_pool& pool_;
  const std::shared_ptr<const coordinator::inventory> known_;
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  const std::int64_t hosts_at_start_ = static_cast<std::int64_t>(known_->outbound_host_count());
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<http::client>, std::less<>> clients_; ///< by certificate
};

} // namespace custos::runtime
