#include "adapters/process/consent.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <cstdlib>
#include <iostream>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace custos::runtime {

error usage_error(std::string option, std::string message) {
  auto out = field_error(errc::invalid_argument, std::move(option), std::move(message));
  out.check = usage_check;
  return out;
}

result<void> require_consent(bool yes, const std::string& effect) {
  const char* const variable = std::getenv("CUSTOS_YES");
  if (yes || (variable != nullptr && std::string_view(variable) == "1"))
    return {};
  if (::isatty(STDIN_FILENO) != 1)
    return usage_error("", effect + ". Nothing has changed. To proceed, add --yes");
  std::cerr << text::printable(effect) << ". Type yes to continue:\n";
  std::string answer;
  std::getline(std::cin, answer);
  if (text::lower_case(text::trimmed(answer, " \t\r")) == "yes")
    return {};
  return usage_error("", "cancelled. Nothing has changed");
}

} // namespace custos::runtime
