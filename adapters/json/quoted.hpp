#pragma once
// JSON strings out of text from anywhere, for lines that people and programs read: audit and log.
// Pure.

#include "messages/secrets/wiped_text.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace custos::json {

/// Whether text is its own JSON string between quotes: printable ASCII without quote and backslash.
bool is_plain(std::string_view text);

/// Appends a JSON string (RFC 8259, 7). Whatever could move a terminal or split a line is escaped,
/// what is not UTF-8 becomes U+FFFD; text of more than `bytes_max` (at least 3) octets is cut there
/// and ends in "...".
void append_quoted(std::string& out, std::string_view text, std::size_t bytes_max);

/// The same for a secret, which is passed on as it is: only what JSON demands is escaped, and no
/// copy is left behind.
void append_quoted(crypto::wiped_text& out, std::string_view secret);

/// A name as a step of a JSON pointer (RFC 6901, 3).
std::string pointer_step(std::string_view name);

} // namespace custos::json
