#pragma once
// custos audit verify: checks the chains and signatures of one log, or of all logs of a site.

#include "cli/session.hpp"

namespace custos::cli {

void add_audit_verify_command(command_set& commands, CLI::App* group);

} // namespace custos::cli
