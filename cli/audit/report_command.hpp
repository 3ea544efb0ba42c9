#pragma once

#include "cli/session.hpp"

namespace custos::cli {

void add_report_command(command_set& commands);

} // namespace custos::cli
