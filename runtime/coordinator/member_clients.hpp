#pragma once
// The HTTPS clients of the coordinator's nodes and hosts, one for each. A member is known by the CA
// of its cluster, which its name must match, or by its own certificate, which is then pinned.
//
// Thread-safe.

#include "actors/coordinator/fan_out/fan_out_actor.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "runtime/coordinator/coordinator_era.hpp"
#include "runtime/coordinator/outbound_hosts.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace custos::runtime {

/// Returns the error for calls to and by a coordinator that another one may have replaced.
error no_longer_active();

class member_clients {
public:
  /// Hosts are called on the threads of `host_pool`, all others on those of `pool`. `identity` is
  /// shown to members. `known` says who still is one. No call is made once `may_act` is false.
  member_clients(http::io_pool& pool, http::io_pool& host_pool, http::tls_identity identity,
                 std::shared_ptr<const coordinator::inventory> known, std::function<bool()> may_act,
                 coordinator_era& era)
      : pool_(pool), host_pool_(host_pool), identity_(std::move(identity)),
        known_(std::move(known)), may_act_(std::move(may_act)), era_(era), outbound_(pool, known_) {
  }

  /// How each of them is called.
  std::vector<coordinator::fan_out_call::target>
  targets_of(const std::vector<coordinator::member>& members);

  [[nodiscard]] outbound_hosts& outbound() { return outbound_; }

private:
  struct kept {
    coordinator::member to;
    coordinator::member_client client;
    std::shared_ptr<std::atomic<bool>> silent; ///< its last call got no answer
  };

  [[nodiscard]] result<coordinator::member_client> connect(const coordinator::member& to) const;
  [[nodiscard]] kept make(const coordinator::member& to);
  [[nodiscard]] coordinator::member_client call_listener(const coordinator::member& to);
  [[nodiscard]] coordinator::member_client call_outbound(const coordinator::member& to);
  void forget_removed();

  http::io_pool& pool_;
  http::io_pool& host_pool_;
  const http::tls_identity identity_;
  const std::shared_ptr<const coordinator::inventory> known_;
  const std::function<bool()> may_act_;
  coordinator_era& era_;
  outbound_hosts outbound_;
  std::mutex mutex_;
  std::map<std::string, kept> kept_; ///< by "cluster/id"
  std::size_t searched_ = 0; ///< So many were left after the last search for removed members.
};

} // namespace custos::runtime
