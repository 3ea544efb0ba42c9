#pragma once
// On ZFS, Proxmox VE keeps GRUB, its menu and the kernels on one EFI system partition per disk, and
// mounts none of them. Each menu names its own partition, so only the one that has started the
// running boot predicts the next.

#include "adapters/bootloader/prediction.hpp"

#include <optional>

namespace custos::bootloader {

/// Returns the UUID from `listed`, the text of /etc/kernel/proxmox-boot-uuids, of the partition
/// from which GRUB has read its menu. Returns nullopt if it is not listed, or this was not GRUB.
std::optional<std::string> booted_proxmox_esp(byte_view last_log, std::string_view listed);

/// Returns `given` unless it has the default folders and the machine has started from such a
/// partition. Then it mounts the partition for this thread alone, and returns that folder. Fails
/// if it cannot be mounted.
result<boot_files> with_proxmox_esp(byte_view last_log, const boot_files& given);

} // namespace custos::bootloader
