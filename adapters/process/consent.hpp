#pragma once
// The rule for consent in custos-host: a terminal asks exactly where a script needs --yes.

#include "messages/error.hpp"

#include <string>

namespace custos::runtime {

/// The check of an error that ends a command with exit_usage.
inline constexpr const char* usage_check = "usage";

/// Returns an error that ends a command with exit_usage. `option` may be empty.
error usage_error(std::string option, std::string message);

/// Passes if `yes` is set, if CUSTOS_YES is 1, or if a person at a terminal agrees to `effect`,
/// which is a sentence without its full stop. Call it before the command's first write.
result<void> require_consent(bool yes, const std::string& effect);

} // namespace custos::runtime
