#pragma once
// custos server list: the site's servers, and whether each one works.

#include "cli/session.hpp"

namespace custos::cli {

void add_server_list_command(command_set& commands, CLI::App* group);

} // namespace custos::cli
