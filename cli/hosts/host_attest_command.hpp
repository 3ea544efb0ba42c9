#pragma once
// custos host attest: makes one, several or all hosts attest now.

#include "cli/session.hpp"

namespace custos::cli {

void add_host_attest_command(command_set& commands, CLI::App* group);

} // namespace custos::cli
