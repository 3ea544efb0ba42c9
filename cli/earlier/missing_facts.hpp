#pragma once
// Explains the errors of earlier coordinators, which do not know what hosts run.

#include "messages/error.hpp"

namespace custos::cli {

/// Replaces the message if a coordinator has refused a list with a boot filter as invalid. The
/// caller must have checked all parameters.
error explain_missing_filter(error why);

/// Replaces the message if a coordinator lacks the route of `custos host show`.
error explain_missing_details(error why);

} // namespace custos::cli
