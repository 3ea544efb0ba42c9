#pragma once

#include "cli/commands.hpp"

namespace custos::declarative {

/// Adds `custos apply` and `custos export`.
void add_commands(cli::command_set& commands);

} // namespace custos::declarative
