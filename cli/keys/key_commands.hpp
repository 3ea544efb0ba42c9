#pragma once

#include "cli/session.hpp"

#include <vector>

namespace custos::cli {

/// Adds `custos key list`, `show`, `recover`, `revoke`, `unrevoke` and `forget`.
void add_key_commands(command_set& commands);

/// Returns a sentence for each volume of a host that a hand-over of its keys does not open by
/// itself.
std::vector<std::string> volumes_to_bind_again(session& s, const std::string& host);

} // namespace custos::cli
