#pragma once
// For whom has mistyped a name.

#include "adapters/text/nearest.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace custos::runtime::usage {

using text::nearest;

/// ": did you mean NAME?", or nothing.
std::string did_you_mean(std::string_view typed, const std::vector<std::string>& names);

} // namespace custos::runtime::usage
