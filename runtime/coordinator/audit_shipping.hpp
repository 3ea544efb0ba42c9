#pragma once
// Sends the coordinator's audit log to the nodes in its inventory, and to a collector.

#include "actors/coordinator/inventory/inventory.hpp"
#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/replication/audit_shipper.hpp"

namespace custos::runtime {

/// Returns the nodes in the inventory.
std::vector<audit_keeper_address> audit_keepers_in(const coordinator::inventory& known);

/// Starts the shipper. `identity` is the coordinator's client certificate. Errors name the option.
result<std::shared_ptr<audit_shipper>>
start_audit_shipping(const coordinator_options& options, http::tls_identity identity,
                     std::function<std::vector<audit_keeper_address>()> keepers,
                     std::shared_ptr<const audit::audit_gauges> gauges);

} // namespace custos::runtime
