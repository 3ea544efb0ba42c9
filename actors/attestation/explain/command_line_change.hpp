#pragma once
// How two kernel command lines differ, in words. Pure.

#include "actors/attestation/explain/boot_parts.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace custos::attestation {

/// "command line: +init_on_free=0 -quiet"; "command line" alone where the texts do not tell. If
/// `before` ends with "...", it was cut there. The change is unusual unless only UUIDs differ.
change_phrase command_line_change(std::string_view before, std::string_view after);

/// The text without UUIDs, which each host has of its own: "root=UUID=...".
std::string without_uuids(std::string_view text);

/// Returns the UUIDs that without_uuids() removes, in order, as views into `text`.
std::vector<std::string_view> uuids_in(std::string_view text);

} // namespace custos::attestation
