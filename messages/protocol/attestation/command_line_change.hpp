#pragma once
// How two kernel command lines differ. Pure.

#include "messages/boot_change.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace custos::attestation {

/// Returns the arguments that were added, removed or reordered. If `before` ends with "...", it was
/// cut there. The change is unusual unless only UUIDs differ.
changed_part command_line_change(std::string_view before, std::string_view after);

/// Splits a command line as the kernel does: at the spaces outside quotation marks.
std::vector<std::string_view> kernel_arguments_in(std::string_view line);

/// Returns the arguments without what a boot rule lets vary: UUIDs and `vt.handoff`.
std::string comparable_arguments(std::string_view arguments);

/// The text without UUIDs, which each host has of its own: "root=UUID=...".
std::string without_uuids(std::string_view text);

/// Returns the UUIDs that without_uuids() removes, in order, as views into `text`.
std::vector<std::string_view> uuids_in(std::string_view text);

} // namespace custos::attestation
