#pragma once
// The one way out for the warnings of the command line.

#include <string_view>

namespace custos::cli {

/// Prints "warning: TEXT" as one line on standard error, in every output format, and never touches
/// standard output. session::warn() calls this, and also adds the text to the answer of a change.
void warn(std::string_view text);

} // namespace custos::cli
