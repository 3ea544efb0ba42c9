#pragma once
// The audit log of a coordinator that is no longer active.

#include "runtime/coordinator/audit_shipping.hpp"
#include "runtime/coordinator/group/group_runner.hpp"

namespace custos::runtime {

/// Ends the log with a record which shows that nothing follows, and keeps it copied to the nodes.
/// Returns null if the coordinator has no log. The runner must outlive the shipper.
result<std::shared_ptr<audit_shipper>> close_and_ship_log(const coordinator_options& options,
                                                          const coordinator_identities& identities,
                                                          const group_runner& runner);

} // namespace custos::runtime
