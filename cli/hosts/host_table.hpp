#pragma once
// Hosts as a table, a line each. Pure.

#include "actors/coordinator/hosts/host_states.hpp"
#include "cli/terminal.hpp"

namespace custos::cli {

/// Aligned columns under a heading. `now`: unix seconds.
std::string table_of(const std::vector<coordinator::host_state>& listed, std::int64_t now,
                     const terminal& to);

} // namespace custos::cli
