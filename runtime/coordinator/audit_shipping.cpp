#include "runtime/coordinator/audit_shipping.hpp"

#include "runtime/program/machine_name.hpp"

#include <algorithm>

namespace custos::runtime {

std::vector<audit_keeper_address> audit_keepers_in(const coordinator::inventory& known) {
  std::vector<audit_keeper_address> nodes;
  for (const auto& cluster : known.clusters())
    if (cluster.type == coordinator::cluster_type::trust_authority)
      for (auto& node : known.members(cluster.id))
        nodes.push_back({std::move(node.url), std::move(node.certificate)});
  return nodes;
}

result<std::shared_ptr<audit_shipper>>
start_audit_shipping(const coordinator_options& options, http::tls_identity identity,
                     std::function<std::vector<audit_keeper_address>()> keepers,
                     std::shared_ptr<const audit::audit_gauges> gauges) {
  audit_shipper::dependencies given;
  given.data_dir = options.data_dir;
  given.name = options.name;
  given.machine = machine_name();
  given.gauges = std::move(gauges);
  given.identity = [identity = std::move(identity)] { return identity; };
  given.keepers = [keepers = std::move(keepers), own = options.addresses] {
    auto nodes = keepers();
    // A node on this machine comes last, because its copy would be lost together with the log.
    std::stable_partition(nodes.begin(), nodes.end(), [&own](const audit_keeper_address& node) {
      const auto url = http::parse_url(node.url);
      return !url || std::ranges::find(own, url->host) == own.end();
    });
    return nodes;
  };
  CUSTOS_TRY(auto shipper, audit_shipper::create(options.audit, std::move(given)));
  shipper->start();
  return shipper;
}

} // namespace custos::runtime
