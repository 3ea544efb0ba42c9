#pragma once
// Decides who still depends on the keys from before a rekey. Each function returns the problem with
// its next step, or an empty text if there is none.

#include "messages/protocol/host_report.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::coordinator {

/// `report` is nullopt if the host gave no valid answer.
std::string rekey_problem_of(const std::optional<protocol::host_report>& report,
                             std::int64_t rekey);

/// `uses` has the answers of the nodes about this provider.
std::string rekey_problem_of(const protocol::old_provider& provider,
                             const std::vector<keyprovider::node_uses>& uses);

} // namespace custos::coordinator
