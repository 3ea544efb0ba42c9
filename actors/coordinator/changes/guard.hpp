#pragma once
// The one guard of the configuration (docs/decisions/0056). It predicts what a write does to hosts,
// asks for consent if they lose keys, and records the write so that it can be undone.

#include "actors/coordinator/api/call.hpp"

namespace custos::coordinator {

using guarded_action = std::function<async<>()>;

/// Runs `act`, which must have the effect of `writes`. Fails first, with
/// protocol::unconfirmed_check, if the change needs a consent that its task lacks. Work without a
/// task never has that consent.
async<> pass_guard(const cluster_nodes& nodes, protocol::config_writes writes,
                   const guarded_action& act);

/// Runs `act`, which approves a boot of the host and takes nothing away, and records it.
async<> pass_guard_with_approval(const cluster_nodes& nodes, std::string host,
                                 const guarded_action& act);

/// Adds a warning that needs the same consent as the loss of a key.
async<> require_consent(const cluster_nodes& nodes, std::string warning);

/// Adds a warning to the answer of the task, if there is one.
void add_warning(const cluster_nodes& nodes, std::string warning);

/// Returns the ids of the data keys that a node holds.
async<std::vector<std::string>> data_keys_of(const cluster_nodes& nodes);

} // namespace custos::coordinator
