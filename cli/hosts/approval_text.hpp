#pragma once
// Shows what an approval would trust. Nothing is shortened. Pure.

#include "cli/hosts/approval_plan.hpp"
#include "cli/terminal.hpp"

namespace custos::cli {

/// Returns the boots in groups of equal changes, the unusual ones first, and then the TPMs.
std::string describe_plan(approval_plan plan, const terminal& to = this_terminal());

/// Returns a line for each step with the id that --boot takes.
std::string describe_ids(const approval_plan& plan);

/// Returns what has changed in a step's boot, in words.
std::string changed_parts_of(const approval_step& step);

/// Returns one object for each host.
boost::json::array json_of_plan(const approval_plan& plan);

} // namespace custos::cli
