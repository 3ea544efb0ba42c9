#pragma once

#include "runtime/cli/session.hpp"

namespace custos::cli {

/// Adds `custos key list`, `show`, `recover`, `revoke`, `unrevoke` and `forget`.
void add_key_commands(command_set& commands);

} // namespace custos::cli
