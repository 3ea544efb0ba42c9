#pragma once
// Standard output, if it is a terminal: its width and colours.

#include <cstddef>
#include <string>
#include <string_view>

namespace custos::cli {

struct terminal {
  std::size_t columns = 0;  ///< 0: it is none, and what reads it wants whole lines
  bool colours = false;     ///< a terminal, and NO_COLOR (no-color.org) is not set
  bool is_attached = false; ///< This is also true for a terminal that does not know its width.
};
terminal this_terminal();

enum class colour : unsigned char { none, red, yellow };
/// Returns the line filtered, cut to the width of the terminal, and coloured if the terminal has
/// colours. Print the result with runtime::print_unfiltered(), which keeps the colours.
std::string fitted(std::string_view line, const terminal& to, colour its = colour::none);

} // namespace custos::cli
