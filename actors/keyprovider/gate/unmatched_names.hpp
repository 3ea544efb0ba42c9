#pragma once
// Finds the names in access rules and host groups that match nothing, and what was probably meant.
// Each function returns at most protocol::unmatched_names_max names. Pure.

#include "messages/config.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/impact/impact.hpp"

#include <vector>

namespace custos::keyprovider {

using unmatched_names = std::vector<protocol::unmatched_name>;

/// Returns the images and host groups that one provider's rule names and that do not exist.
unmatched_names missing_objects(const key_provider& provider, const config_snapshot& config);
/// Returns the same for all providers, and the hosts in rules and groups that are not bound.
unmatched_names missing_objects(const config_snapshot& config);

/// Returns the same for the providers and host groups that `changes` write, and also their image
/// versions, hosts and patterns that match nothing. A host exists if it is bound to a TPM.
unmatched_names unmatched_in(const std::vector<config_command>& changes,
                             const config_snapshot& after);

} // namespace custos::keyprovider
