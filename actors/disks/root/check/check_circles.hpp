#pragma once
// Finds out whether this machine would wait, after a power cut, for something that waits for it.

#include "actors/disks/root/check/boot_checks.hpp"

namespace custos::root {

/// Adds a finding if this machine runs a node and no other node starts without a key, or if a
/// header has no address of a node. It calls the other nodes, and
/// skips what it cannot know if they do not answer, as in the hourly check, which has no network.
void check_circles(const folders& in, const boot_settings& settings, boot_findings& out);

} // namespace custos::root
