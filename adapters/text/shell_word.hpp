#pragma once
// Quoting for the commands that our messages suggest. Every word of such a command that is not a
// literal goes through one of these functions. Thread rule: free functions, thread-safe.

#include <string>
#include <string_view>

namespace custos::text {

/// Returns the text quoted so that a shell reads it as one word and expands nothing in it. A word
/// that needs no quotes is returned unchanged. A word that printable() would change is written as
/// `$'\033'`, which is safe to display; a shell without that syntax reads a different word, but
/// still runs nothing.
std::string shell_word(std::string_view word);

/// Quotes a positional argument like shell_word(). If it begins with a dash, `--` is put before it
/// so that the program does not read it as an option; options must therefore come first.
std::string shell_operand(std::string_view word);

} // namespace custos::text
