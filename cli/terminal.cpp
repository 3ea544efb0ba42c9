#include "cli/terminal.hpp"

#include "adapters/text/printable.hpp"

#include <cstdlib>
#include <sys/ioctl.h>
#include <unistd.h>

namespace custos::cli {

terminal this_terminal() {
  winsize size{};
  if (::isatty(STDOUT_FILENO) == 0 || ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0)
    return {};
  const auto* const no_colour = std::getenv("NO_COLOR");
  return {size.ws_col, no_colour == nullptr || *no_colour == '\0', true};
}

std::string fitted(std::string_view line, const terminal& to, colour its) {
  auto out = text::printable(line);
  if (to.columns > text::cut_mark.size() && out.size() > to.columns)
    out = text::printable(line, to.columns - text::cut_mark.size());
  if (its == colour::none || !to.colours)
    return out;
  return (its == colour::red ? "\033[31m" : "\033[33m") + out + "\033[0m";
}

} // namespace custos::cli
