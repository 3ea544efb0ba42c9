#pragma once
// The host's connections to its services: one transport key for all, and for each service a client
// that trusts the anchors of that service and no others. Thread rule: one actor's.

#include "actors/host/agent/node_order.hpp"
#include "adapters/jose/jwe_reader.hpp"
#include "messages/bytes.hpp"
#include "messages/host_services.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace custos::host {

class service_clients {
public:
  /// A client that trusts `trusted_ca` and presents `identity`.
  using connector = std::function<result<std::shared_ptr<http::client>>(
      const std::string& trusted_ca, const http::tls_identity& identity)>;

  service_clients(std::string host, connector connect)
      : host_(std::move(host)), connect_(std::move(connect)) {}

  /// Makes a transport key if there is none.
  result<void> prepare(std::int64_t now);
  [[nodiscard]] const crypto::key& transport() const { return identity_.private_key; }
  /// The next connections have another key.
  void renew();

  /// How to reach these services. After prepare().
  result<std::vector<service_node>> to(const std::vector<used_service>& services);

  /// Returns the reader for keys that are encrypted to transport().
  [[nodiscard]] std::shared_ptr<jose::jwe_reader> key_reader() const { return key_reader_; }

private:
  std::string host_;
  connector connect_;
  bool ready_ = false;
  std::shared_ptr<jose::jwe_reader> key_reader_ = std::make_shared<jose::jwe_reader>(crypto::key());
  http::tls_identity identity_;
  std::map<std::string, std::shared_ptr<http::client>> clients_; ///< by anchors
};

/// The anchors of all these services, each once, PEM.
std::string anchors_of(const std::vector<used_service>& services);
/// Those of one group: a key service takes tokens of its own group only.
std::vector<used_service> of_group(const std::vector<used_service>& services,
                                   const std::string& group);

} // namespace custos::host
