#pragma once
// Hosts as a table, a line each. Pure.

#include "actors/coordinator/hosts/host_states.hpp"
#include "cli/terminal.hpp"

namespace custos::cli {

/// Aligned columns under a heading. `now`: unix seconds. The column KERNEL is left out if no kernel
/// is known. A reason that does not fit a terminal moves to lines of its own.
std::string table_of(const std::vector<coordinator::host_state>& listed, std::int64_t now,
                     const terminal& to);

/// Returns the kernel's name, followed by '*' if the host only claims it, or "-" for null.
std::string kernel_cell(const boot_fact* kernel);

/// Returns "web 12.9" for "web-12.9 12.9", as later versions of an image are stored.
std::string image_for_people(std::string image);

} // namespace custos::cli
