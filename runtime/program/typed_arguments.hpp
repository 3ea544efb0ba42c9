#pragma once
// Forgives what people type or paste on a command line, before it is parsed.

#include <string>
#include <vector>

namespace custos::runtime {

/// Returns the arguments with a leading `help` or `version` turned into the option of that name.
std::vector<std::string> with_help_as_option(std::vector<std::string> arguments);

/// Returns the arguments with the values of --hosts free of line ends and of spaces around a name.
/// A value that has only such characters is left out, so it never stands for an empty list.
std::vector<std::string> with_clean_host_lists(const std::vector<std::string>& arguments);

} // namespace custos::runtime
