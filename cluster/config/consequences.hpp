#pragma once
// Keeps objects that refer to each other consistent, whichever route writes them. These functions
// are part of the state machine, so a change of their results needs a new version of the cluster.

#include "cluster/config/config_state.hpp"

namespace custos::cluster {

/// Completes a binding from its quarantine, or a quarantine from its binding. Fails if one of the
/// endorsement keys belongs to another host. Objects of other kinds are left as they are.
result<void> settle_host_object(const config_snapshot& config, config_object& object);

/// Returns the writes that must accompany `write`. None of them changes the fingerprint.
std::vector<object_write> consequences_of(const config_snapshot& before, const object_write& write);

} // namespace custos::cluster
