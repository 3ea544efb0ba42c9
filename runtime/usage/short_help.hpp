#pragma once
// The short --help of the programs that people type, with one command for each everyday job.

#include <CLI/CLI.hpp>

namespace custos::runtime::usage {

/// Makes --help show only the everyday commands of `program`, and adds --help-all for its current
/// help. Scripts look for commands in that text, so outside a terminal it follows the short one.
/// Does nothing if the program has no everyday commands.
void use_short_help(CLI::App& program);

} // namespace custos::runtime::usage
