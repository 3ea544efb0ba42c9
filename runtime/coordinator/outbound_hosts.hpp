#pragma once
// Holds the connections of hosts that connect to the coordinator. It is thread-safe.

#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "adapters/http/http.hpp"

namespace custos::runtime {

class outbound_hosts {
public:
  outbound_hosts(http::io_pool& pool, std::shared_ptr<const coordinator::inventory> known)
      : pool_(pool), known_(std::move(known)) {}

  /// Returns the client for the host with this certificate, given in PEM. Returns null if the
  /// inventory has no such outbound host. The host has connected from `remote`.
  std::shared_ptr<http::client> find(std::string_view certificate, std::string_view remote);
  /// Returns the address from which that host last connected, or nullopt if it has not since the
  /// coordinator started.
  std::optional<std::string> address_of(std::string_view certificate);

  /// Calls the host with this certificate. If the host may lack the URLs of the current
  /// coordinators, the call lists them in a header.
  void send(std::string_view certificate, http::call call, http::client::callback done);
  /// Calls the hosts that have not yet received the URLs of these coordinators.
  /// A single coordinator is announced only if it `has_moved`.
  void announce(const coordinator::group_status& group, bool has_moved);

  /// Closes the connections of hosts that have been removed or have another certificate.
  void forget_removed();

  /// Returns the extra time that a call to these members needs because all outbound hosts are still
  /// reconnecting after the coordinator's start. It is zero later, or if none of them is outbound.
  [[nodiscard]] std::chrono::milliseconds
  reconnection_time(const std::vector<coordinator::member>& members) const;

  /// Sets the ids of the keys of removed coordinators. The next announce() sends them.
  void set_withdrawn_keys(const std::vector<std::string>& keys);
  /// Adds the header with those ids to a call, if there are any.
  void add_withdrawn_keys(http::call& call);

private:
  http::io_pool& pool_;
  const std::shared_ptr<const coordinator::inventory> known_;
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  const std::int64_t hosts_at_start_ = static_cast<std::int64_t>(known_->outbound_host_count());
  std::mutex mutex_;
  struct host {
    std::shared_ptr<http::client> client;
    std::atomic<std::uint32_t> announced = 0; ///< The host has, or is getting, this list of URLs.
    std::string address;                      ///< `mutex_` guards this.
  };
  std::shared_ptr<host> find_host(std::string_view certificate);

  std::map<std::string, std::shared_ptr<host>, std::less<>> clients_; ///< by certificate
  std::string withdrawn_keys_;
  std::string urls_;              ///< This is empty for a coordinator that has always been alone.
  std::uint32_t urls_number_ = 0; ///< This counts the changes of `urls_`.
  std::string last_announced_;
};

} // namespace custos::runtime
