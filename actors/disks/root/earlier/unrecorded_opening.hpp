#pragma once
// Recognises a boot through the initramfs of an earlier release.

#include "actors/disks/root/commands.hpp"

namespace custos::root {

/// Returns whether a node opened a volume for an initramfs of an earlier release, which records no
/// settings. With a kept key, the volume may have opened without any network.
bool was_opened_without_record(const folders& in);

} // namespace custos::root
