#pragma once
// The consent to a change that takes keys away, also where the guard knows of no host that has
// them.

#include "actors/coordinator/servers/cluster_nodes.hpp"

#include <string>

namespace custos::coordinator {

/// Fails unless the task has consent to the writes. One question has `loss`, which may be empty,
/// and the guard's own sentences.
async<> require_consent_to_loss(const cluster_nodes& nodes, protocol::config_writes writes,
                                std::string loss);

} // namespace custos::coordinator
