#pragma once
// The filter for untrusted text that people will read: on a terminal, on the boot screen, in a log
// or in a table. Thread rule: free functions, thread-safe.

#include <cstddef>
#include <string>
#include <string_view>

namespace custos::text {

/// Returns the text as one line of valid UTF-8 that cannot control a terminal or reorder the text
/// around it. C0 controls (including tab and line feed), DEL and bytes that are not UTF-8 become
/// `\x1b` and the like. C1 controls, bidirectional controls and the line and paragraph separators
/// become `\u009b` and the like. Backslashes are kept, so filtering twice changes nothing; the
/// result is for display and cannot be decoded.
std::string printable(std::string_view text);

/// Marks the place where a text was cut.
inline constexpr std::string_view cut_mark = "...";

/// Filters like printable(text). A result longer than `bytes_max` is cut between two characters or
/// escapes, and cut_mark is appended to those at most `bytes_max` bytes.
std::string printable(std::string_view text, std::size_t bytes_max);

/// Filters and cuts like printable(text, bytes_max), but escapes every byte outside printable
/// ASCII. This suits fields that have no defined encoding, such as those of boot logs.
std::string printable_ascii(std::string_view text, std::size_t bytes_max = std::string::npos);

/// Filters like printable(text), but keeps line feeds and tabs.
std::string printable_lines(std::string_view text);

/// Filters serialized JSON, or YAML that has such characters only in double-quoted strings. The
/// escapes are those that both formats define, so a parser reads the same values. Line feeds and
/// tabs are kept. A byte that is not UTF-8, which neither format allows, becomes U+FFFD.
std::string printable_document(std::string_view document);

} // namespace custos::text
