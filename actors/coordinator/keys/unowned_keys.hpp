#pragma once
// Ends the use of keys without an owner, once nothing depends on them
// (docs/authority/key-providers.md).

#include "actors/coordinator/rooms.hpp"

#include <string>

namespace custos::coordinator {

/// Takes the next step for each provider of the cluster on which nothing has depended for 30 days:
/// its new keys get an owner, or it refuses keys without one. It must run on the actor. After a
/// failure, the next call tries again.
later<void> close_unowned_keys(const rooms& in, std::string cluster);

} // namespace custos::coordinator
