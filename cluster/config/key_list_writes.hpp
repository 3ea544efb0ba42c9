#pragma once
// How the list of accepted keys is written: by commands, and as a consequence of other changes.

#include "cluster/config/config_state.hpp"

namespace custos::cluster {

/// Returns the command that puts a key on the list.
config_command accept_key_command(const accepted_key& key);

/// Returns the writes to the list that follow from `write`. A withdrawal erases the keys that it
/// ends, and a new rekey replaces all keys with those of its grants. This is part of the state
/// machine, so a change of its results needs a new version of the cluster.
std::vector<object_write> key_list_consequences(const config_snapshot& before,
                                                const object_write& write);

/// Returns the same configuration without the list, which earlier releases cannot read.
result<config_state> without_key_list(const config_state& state);

} // namespace custos::cluster
