#pragma once
// A mark in the folder of the settings that the initramfs is stale. It counts only on a machine
// whose initramfs cannot be found or read; elsewhere the content of the initramfs decides.

#include "actors/disks/root/commands.hpp"

namespace custos::root {

/// Sets the mark. Fails with errc::storage_failure.
result<void> mark_initramfs_stale(const folders& in);
bool is_initramfs_marked_stale(const folders& in);
/// Removes the mark, because an initramfs is being made with the current settings.
void note_new_initramfs(const folders& in);

} // namespace custos::root
