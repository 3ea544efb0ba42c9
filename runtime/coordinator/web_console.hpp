#pragma once
// Where the coordinator finds the console: in share/custos/console beside the bin/ that it runs
// from, in a build as in an installation.

#include "actors/coordinator/browsers/console_pages.hpp"

namespace custos::runtime {

/// None if the folder is not there. Errors name the file; errc::too_large beyond 16 MiB in all.
result<coordinator::console_files> read_installed_console();

} // namespace custos::runtime
