#pragma once

#include "cli/commands.hpp"

namespace custos::vcenter {

/// Adds `custos vcenter import`.
void add_commands(cli::command_set& commands);

} // namespace custos::vcenter
