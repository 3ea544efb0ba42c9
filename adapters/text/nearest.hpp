#pragma once
// Finds the name that was meant by a mistyped one.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::text {

/// Returns the name that was probably meant, or nullopt if none is close.
std::optional<std::string> nearest(std::string_view typed, const std::vector<std::string>& names);

} // namespace custos::text
