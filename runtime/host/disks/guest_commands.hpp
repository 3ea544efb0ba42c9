#pragma once
// The commands that a hypervisor's units and hooks run before guests start.

#include "runtime/host/disks/disk_commands.hpp"

namespace custos::root {

/// Adds open-datasets and may-start-guests.
void add_guest_commands(const command_adder& add, const host::agent_address& agent);

} // namespace custos::root
