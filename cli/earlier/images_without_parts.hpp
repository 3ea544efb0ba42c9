#pragma once
// Coordinators of earlier releases know an image's firmware, but not its parts.

#include "messages/error.hpp"

namespace custos::cli {

/// Returns whether a coordinator has refused this change of an image because it has a part.
bool refuses_parts(const error& refusal);

} // namespace custos::cli
