#pragma once
// Remembers the network settings with which the initramfs reached a node. The running system cannot
// try an address, a VLAN or a bond of the initramfs, so only a boot proves them.

#include "actors/disks/root/check/next_initramfs.hpp"
#include "actors/disks/root/commands.hpp"

namespace custos::root {

/// Returns the values of ip=, or else that of IP= in the configuration of initramfs-tools.
std::vector<std::string> ip_settings(const next_initramfs& image);
/// Returns whether the file is one of the administrator's for systemd-networkd.
bool is_own_network_file(std::string_view path);

/// Records the settings of the running initramfs. Call it there, after a node has answered.
result<void> record_used_network(const folders& in);
/// Returns whether the running boot reached a node with the settings that this image has.
bool has_used_network_of(const next_initramfs& image, const folders& in);

} // namespace custos::root
