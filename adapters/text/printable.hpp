#pragma once
// The filter for untrusted text that people will read: on a terminal, on the boot screen, in a log
// or in a table. Thread rule: free functions, thread-safe.

#include <string>
#include <string_view>

namespace custos::text {

/// Returns the text as one line of valid UTF-8 that cannot control a terminal or reorder the text
/// around it. C0 controls (including tab and line feed), DEL and bytes that are not UTF-8 become
/// `\x1b` and the like. C1 controls, bidirectional controls and the line and paragraph separators
/// become `\u009b` and the like. Backslashes are kept, so filtering twice changes nothing; the
/// result is for display and cannot be decoded.
std::string printable(std::string_view text);

} // namespace custos::text
