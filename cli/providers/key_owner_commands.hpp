#pragma once

#include "cli/session.hpp"

namespace custos::cli {

/// Adds `custos host give-keys` and `custos host admit`.
void add_key_owner_commands(command_set& commands);

} // namespace custos::cli
