#pragma once

#include "actors/coordinator/people/privileges.hpp"

#include <optional>
#include <string_view>

namespace custos::coordinator {

/// By method, pattern of the path from "/api" on (the names in its braces do not matter) and
/// ?action=. Nothing: it is newer.
std::optional<requirement> released_requirement(std::string_view method, std::string_view pattern,
                                                std::string_view action);

} // namespace custos::coordinator
