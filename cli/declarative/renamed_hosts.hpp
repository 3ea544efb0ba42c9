#pragma once
// Keeps a file from undoing half of a rename that came after it. Pure.

#include "cli/declarative/objects.hpp"

namespace custos::declarative {

/// Finds the file's hosts that have another name by now, by their certificates, and uses that name
/// in the file's hosts, groups and rules. Returns a warning for each.
/// A host that has joined again keeps its certificate, also with a warning. One more warning
/// names the hosts that the file would bring back.
std::vector<std::string> follow_renames(configuration& wanted, const configuration& current);

} // namespace custos::declarative
