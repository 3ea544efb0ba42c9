#pragma once

#include "adapters/text/printable.hpp"

namespace custos::audit {

/// Returns a quoted cell (RFC 4180) without control characters. A value that a spreadsheet would
/// treat as a formula gets an apostrophe in front.
inline std::string csv_cell(std::string_view value) {
  auto shown = text::printable(value);
  const auto first = shown.find_first_not_of(' ');
  if (first != std::string::npos &&
      std::string_view("=+-@").find(shown[first]) != std::string_view::npos)
    shown.insert(shown.begin(), '\'');
  std::string out = "\"";
  for (const char c : shown)
    out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

} // namespace custos::audit
