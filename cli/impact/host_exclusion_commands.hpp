#pragma once
// custos host quarantine, remove

#include "cli/session.hpp"

namespace custos::cli {

void add_host_exclusion_commands(command_set& commands, CLI::App* group);

} // namespace custos::cli
