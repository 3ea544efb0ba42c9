#include "runtime/program/typed_arguments.hpp"

#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::runtime {

namespace {

std::string clean_host_list(std::string_view list) {
  if (list.starts_with("\xEF\xBB\xBF"))
    list.remove_prefix(3);
  std::vector<std::string_view> names;
  while (!list.empty()) {
    const auto end = std::min(list.find_first_of(",\r\n"), list.size());
    if (const auto name = text::trimmed(list.substr(0, end), " \t"); !name.empty())
      names.push_back(name);
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return text::joined(names, ",");
}

} // namespace

std::vector<std::string> with_help_as_option(std::vector<std::string> arguments) {
  if (!arguments.empty() && (arguments.front() == "help" || arguments.front() == "version")) {
    arguments.push_back("--" + arguments.front());
    arguments.erase(arguments.begin());
  }
  return arguments;
}

std::vector<std::string> with_clean_host_lists(const std::vector<std::string>& arguments) {
  constexpr std::string_view option = "--hosts";
  std::vector<std::string> out;
  bool is_in_list = false;
  for (auto one = arguments.begin(); one != arguments.end(); ++one) {
    if (*one == "--") {
      out.insert(out.end(), one, arguments.end());
      break;
    }
    const bool has_value = one->starts_with(std::string(option) + "=");
    const auto start = has_value ? option.size() + 1 : 0;
    const bool is_value = has_value || (is_in_list && !one->starts_with('-'));
    is_in_list = is_value || *one == option;
    const bool needs_cleaning = is_value && one->find_first_of(" \t\r\n\xEF") != std::string::npos;
    const auto names = needs_cleaning ? clean_host_list(std::string_view(*one).substr(start)) : "";
    if (!names.empty())
      out.push_back(one->substr(0, start) + names);
    else if (!needs_cleaning || has_value) // A blank value behind "=" is refused later.
      out.push_back(*one);
  }
  return out;
}

} // namespace custos::runtime
