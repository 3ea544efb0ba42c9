#pragma once
// custos host reject: keeps a waiting boot out of later approvals.

#include "cli/session.hpp"

namespace custos::cli {

void add_host_reject_command(command_set& commands, CLI::App* group);

} // namespace custos::cli
