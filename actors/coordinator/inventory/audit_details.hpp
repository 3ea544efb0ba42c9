#pragma once
// Describes changes of members and hosts for the coordinator's audit records. Pure.

#include "actors/audit/config_change.hpp"
#include "actors/coordinator/inventory/inventory.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// Returns the certificate's SHA-256 and the URL of a node or host before and after a change. Pass
/// null for the side on which the member does not exist. Each name begins with `prefix`.
std::vector<audit::member_change> member_difference(const member* before, const member* after,
                                                    const std::string& prefix = {});

/// Returns what a host loses when the nodes forget `binding`: its TPM, and its quarantine if it has
/// one. `binding` is empty if the host had none.
std::vector<audit::member_change> forgotten_binding(const boost::json::object& binding);

} // namespace custos::coordinator
