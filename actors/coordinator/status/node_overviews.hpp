#pragma once
// The nodes of a cluster as the overview shows them. Pure.

#include "actors/coordinator/api/contract.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::coordinator {

/// Returns the overview of the answers to GET /cluster/v1/status, which arrived between the two
/// Unix times. `known_id` is the id that the cluster had so far, and may be empty.
protocol::authority_overview overview_of_nodes(const std::string& cluster,
                                               const std::string& known_id,
                                               const target_outcomes& said, std::int64_t asked_at,
                                               std::int64_t answered_at);

} // namespace custos::coordinator
