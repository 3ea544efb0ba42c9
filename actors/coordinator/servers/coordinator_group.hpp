#pragma once
// The group of coordinators that take over from each other, as the API of the active one sees it.
// A coordinator that has no group appears as a group of one.

#include "adapters/crypto/x509.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::coordinator {

struct group_coordinator {
  std::string name;
  std::string url;
  bool is_active = false;
  bool votes = false;
  bool answers = false;
  std::string key_id = {}; ///< The id of its client key. An earlier release reports none.
  bool reads_sealed_factors = false;
};

struct group_status {
  std::vector<group_coordinator> coordinators;
  bool uses_etcd = false;
  std::string problem; ///< This is empty unless etcd fails or is refused.
};

/// All functions are thread-safe. Those that change something block, and fail with
/// errc::unavailable while a single coordinator is restarting to become a group.
class coordinator_group {
public:
  virtual ~coordinator_group() = default;

  [[nodiscard]] virtual group_status status() const = 0;
  /// Returns the store in which the active coordinator keeps its tasks, or null on a standby.
  [[nodiscard]] virtual std::shared_ptr<rocksdb::kv_store> task_store() const = 0;
  /// Returns a JSON document in which the coordinator's client key signs its server certificate.
  [[nodiscard]] virtual result<std::string> identity_proof() const = 0;
  /// Fails unless the certificate has the name and the issuer of the coordinator's own client
  /// certificate.
  [[nodiscard]] virtual result<void> check_peer(const crypto::certificate& peer) const = 0;
  /// Adds a coordinator, and returns a JSON document with everything that it needs, including keys.
  virtual result<std::string> admit(const std::string& name, const std::string& url,
                                    std::uint16_t link_port, const std::string& key_id) = 0;
  virtual result<void> remove(const std::string& name) = 0;
  virtual result<void> move_log(bool to_etcd) = 0;
  /// Returns an order with new keys for all coordinators. Fails with errc::unavailable until each
  /// has reported its key for the attempt in the stored rekey_request.
  virtual result<protocol::rekey_order> rekey_order_for(const std::string& attempt) = 0;
};

} // namespace custos::coordinator
