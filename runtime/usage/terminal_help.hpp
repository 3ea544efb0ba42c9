#pragma once
// The text of --help for a terminal: commands first and in groups, and lines that fit. Scripts get
// CLI11's own text.

#include <CLI/CLI.hpp>
#include <cstddef>
#include <string>

namespace custos::runtime::usage {

/// Returns the help of `command`, whose whole name is `path`, wrapped at `columns`.
std::string terminal_help(const CLI::App& command, const std::string& path, std::size_t columns);

/// Returns a section of help that names the commands in each group of `program`.
std::string commands_of_groups(const CLI::App& program);

/// Makes `app` and its commands use terminal_help() if standard output is a terminal.
void use_terminal_help(CLI::App& app);

} // namespace custos::runtime::usage
