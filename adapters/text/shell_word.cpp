#include "adapters/text/shell_word.hpp"

#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"

#include <algorithm>

namespace custos::text {

namespace {

bool is_literal_in_shells(char c) {
  return is_name_character(c) || std::string_view("@+=:,/").find(c) != std::string_view::npos;
}

/// Writes all special bytes in octal (POSIX.1-2024, Dollar-Single-Quotes). No quote remains inside,
/// so the word ends at the same place for a shell that reads `$` and an ordinary quoted string.
std::string dollar_quoted(std::string_view word) {
  std::string out = "$'";
  for (const char c : word) {
    if (is_literal_in_shells(c)) {
      out += c;
      continue;
    }
    out += '\\';
    for (const int shift : {6, 3, 0})
      out += static_cast<char>('0' + ((static_cast<unsigned char>(c) >> shift) & 7));
  }
  return out + "'";
}

} // namespace

std::string shell_word(std::string_view word) {
  // Zsh expands a word that begins with an equals sign.
  if (!word.empty() && word.front() != '=' && std::ranges::all_of(word, is_literal_in_shells))
    return std::string(word);
  if (printable(word) != word)
    return dollar_quoted(word);
  std::string out = "'";
  for (const char c : word) {
    // Backslashes go outside the quotes too, because fish reads them as escapes inside.
    if (c == '\'' || c == '\\')
      out += {'\'', '\\', c, '\''};
    else
      out += c;
  }
  return out + "'";
}

std::string shell_operand(std::string_view word) {
  return (word.starts_with('-') ? "-- " : "") + shell_word(word);
}

} // namespace custos::text
