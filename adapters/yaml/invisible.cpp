#include "adapters/yaml/invisible.hpp"

#include <algorithm>

namespace custos::yaml {

namespace {

/// The parser often notices such a character only in one of the next lines.
constexpr int lines_back_max = 3;

} // namespace

std::string invisible_cause(std::string_view text, int line) {
  std::string out;
  for (int number = 1; number <= line && !text.empty(); ++number) {
    const auto whole = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(whole.size() + 1, text.size()));
    const auto content = whole.substr(0, whole.find('#'));
    const auto indent = content.find_first_not_of(" \t\r");
    if (number < line - lines_back_max || indent == std::string_view::npos)
      continue;
    if (content.find('\t') < indent)
      out = "; line " + std::to_string(number) + " is indented with a tab, but YAML needs spaces";
    else if (content.substr(indent).starts_with("```"))
      out = "; remove the Markdown code fence in line " + std::to_string(number);
    else if (content.find("\xC2\xA0") != std::string_view::npos)
      out = "; line " + std::to_string(number) +
            " has a no-break space (U+00A0), but YAML needs an ordinary one";
  }
  return out;
}

} // namespace custos::yaml
