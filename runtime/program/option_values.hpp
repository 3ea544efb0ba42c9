#pragma once
// Values of options as people type them, in flags, the environment and the configuration file.

#include <CLI/CLI.hpp>
#include <string>

namespace custos::runtime {

/// Returns whether the option takes whole numbers.
bool takes_numbers(const CLI::Option& option);

/// Returns a decimal number without leading zeros, which CLI11 would take for octal, and without
/// underscores between its digits. Any other text is returned unchanged.
std::string plain_decimal(const std::string& typed);

/// Makes all options of the program and its commands read numbers with plain_decimal(), and "~/" at
/// the start of a path as the home folder.
void accept_typed_values(CLI::App& app);

/// Each returns a transform that replaces a name with its id, and refuses an unknown name.
CLI::Validator user_names_as_ids();
CLI::Validator group_names_as_ids();

} // namespace custos::runtime
