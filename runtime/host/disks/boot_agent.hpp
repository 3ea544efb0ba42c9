#pragma once
// Starts the agent and the TPM actor inside an initramfs.

#include "actors/disks/root/boot/boot_agent.hpp"
#include "runtime/host/host_process.hpp"

namespace custos::root {

/// Returns an environment whose agents run with these options.
boot_environment boot_environment_of(const runtime::host_options& options);

} // namespace custos::root
