#pragma once
// Text as people save it, as the UTF-8 that every reader of ours expects. Boost.Locale and simdjson
// underneath.
//
// Only a byte order mark says that a text is something else: nothing is guessed, since what was
// taken for another encoding would be read as other characters without a word. No binary format of
// ours begins with one. Thread rule: free functions, thread-safe. Errors: malformed; their message
// begins with the line.

#include "messages/error.hpp"
#include "messages/secrets/wiped_text.hpp"

#include <cstddef>
#include <string_view>

namespace custos::text {

/// Octets of the longest byte order mark.
inline constexpr std::size_t mark_bytes_max = 3;

/// The text in UTF-8 and without the mark that says how it is saved: as UTF-8, or as UTF-16 in
/// either byte order, which PowerShell and Windows' editors write. What has no mark is given as it
/// is.
result<crypto::wiped_text> to_utf8(std::string_view saved);

/// Whether these octets, read from the beginning, end with a line feed of the text.
bool ends_line(std::string_view saved);

/// Octets of the character in UTF-8 (RFC 3629) that a text begins with; 0: it begins with none.
std::size_t character_bytes(std::string_view text);
/// How many octets at the front are UTF-8 without NUL: all, or those before the first fault.
std::size_t plain_bytes(std::string_view text);

/// '*' in a pattern stands for any characters, also none; everything else for itself. Linear in
/// text times pattern at most.
bool matches_pattern(std::string_view text, std::string_view pattern);

/// What is no UTF-8 is told with its line and what to do.
result<void> check_utf8(std::string_view text);

} // namespace custos::text
