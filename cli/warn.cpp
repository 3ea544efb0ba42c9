#include "cli/warn.hpp"

#include "adapters/text/printable.hpp"

#include <iostream>

namespace custos::cli {

void warn(std::string_view text) {
  std::cerr << "warning: " << text::printable(text) << "\n";
}

} // namespace custos::cli
