#pragma once
// Gathers everything about one host, from the nodes, the register of keys and the host itself.

#include "actors/coordinator/rooms.hpp"
#include "messages/protocol/host_details.hpp"

namespace custos::coordinator {

/// Merges the histories of several nodes, newest first. Each boot gets its difference from the one
/// before, and loses the items of its facts.
std::vector<protocol::earlier_boot> merged_boots(std::vector<past_boot> boots);

/// Fails with errc::not_found if neither the inventory nor a node that answers knows the host. Any
/// other source that fails causes a warning.
async<protocol::host_details> read_host_details(const rooms& in, const call& c);

} // namespace custos::coordinator
