#pragma once
// The refusal of a changed boot is one text, which agents of every release pass on as it is.

#include <string_view>

namespace custos {

/// Separates the description of the change from the first event that differs, which terminals omit.
/// Other releases write and search the same words, so they must not change.
inline constexpr std::string_view first_difference_label = ". First difference: ";

} // namespace custos
