#pragma once
// The commands that move a replicated log, and those for the group of coordinators.

#include "runtime/cli/session.hpp"

namespace custos::cli {

/// Adds `use-log` to the group `cluster`, and adds the group `coordinator`.
void add_log_commands(command_set& commands, CLI::App* cluster);

} // namespace custos::cli
