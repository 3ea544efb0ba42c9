#pragma once
// Describes the objects that a plan creates, for a dry run. Pure.

#include "cli/declarative/plan.hpp"

namespace custos::declarative {

/// Returns a line for each new object with its members. Long values, such as certificates, are
/// named but not shown.
std::vector<std::string> describe_new_objects(const plan& all);

} // namespace custos::declarative
