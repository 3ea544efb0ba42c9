#pragma once
// `custos-host check-boot`, which answers whether this machine will start again with nobody typing
// (docs/hosts/root-disks.md). Thread rule: one thread, blocking.

#include "runtime/host/disks/disk_commands.hpp"

namespace custos::root {

/// Adds the commands check-boot and refresh-root.
void add_check_commands(const command_adder& add, host::agent_address& agent,
                        const runtime::host_options& host);

/// Checks the next boot after a volume was bound or unbound, prints the problems on standard error,
/// and passes the result to the agent. It never fails, and waits a few seconds for a node at most.
void check_after_binding(const host::agent_address& agent, const folders& in,
                         const runtime::host_options& host);

/// Checks the next boot of a host without a root volume, which has no other timer for that. Only
/// the agent gets the result. Fails if the settings cannot be read.
result<void> check_without_root(const host::agent_address& agent,
                                const runtime::host_options& host);

} // namespace custos::root
