#pragma once
// Recognises the changes that give access back which somebody has taken away.

#include "actors/coordinator/changes/change_steps.hpp"

namespace custos::coordinator {

/// Returns a sentence that names what this write of `operation` gives back, or an empty text.
std::string returned_access(std::string_view operation, object_kind kind, const std::string& name,
                            const maybe_document& before, const maybe_document& after);

} // namespace custos::coordinator
