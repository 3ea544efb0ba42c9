#pragma once
// The commands for after a theft: custos cluster rekey, and custos server remove.

#include "cli/session.hpp"
#include "cli/status_lines.hpp"

namespace custos::cli {

void add_rekey_command(command_set& commands, CLI::App* cluster);
void add_server_commands(command_set& commands);

/// Returns the line of `custos status` for a rekey that is not finished, if there is one.
std::optional<status_line> rekey_status_line(session& s);

} // namespace custos::cli
