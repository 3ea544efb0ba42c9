#pragma once
// Characters that are pasted by accident, and that a reader cannot see in an error.

#include <string>
#include <string_view>

namespace custos::text {

/// Returns the text with no-break spaces, zero-width characters and soft hyphens written as
/// `\u00a0` and the like.
std::string with_invisible_shown(std::string_view text);

} // namespace custos::text
