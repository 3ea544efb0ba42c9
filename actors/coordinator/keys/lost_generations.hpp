#pragma once
// A restored site may have forgotten hand-overs, and so the newest generations of a host's keys.
// The host's agent still has those keys.

#include "actors/coordinator/api/call.hpp"
#include "actors/coordinator/keys/key_holders.hpp"
#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// On a restored site, adds the generations that the host's agent reports to `giver`. Returns false
/// if the host may have others, because it does not answer or its list is incomplete. Fails only if
/// the inventory cannot be read.
async<bool> add_lost_generations(const rooms& in, std::string host, key_giver& giver);

} // namespace custos::coordinator
