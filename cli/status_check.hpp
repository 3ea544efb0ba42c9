#pragma once
// The output of `custos status --check`, which follows the guidelines for Nagios plug-ins. Pure.

#include "messages/protocol/finding.hpp"

#include <span>

namespace custos::cli {

inline constexpr int check_unknown_exit = 3;

struct plug_in_answer {
  int exit_code = 0; ///< It is 0 for OK, 1 for warning, 2 for critical and 3 for unknown.
  std::string text;  ///< A line with the verdict, and then a line for each finding.
};

/// Returns the verdict on findings that are sorted by severity. Those with a code in `ignored` are
/// shown, but do not count.
plug_in_answer verdict_of_check(const std::vector<protocol::finding>& found,
                                const std::vector<std::string>& ignored);

/// Returns the verdict for a site that could not be asked.
plug_in_answer verdict_of_failure(std::string_view why);

/// Returns whether these words ask for the check, even if they have a mistake.
bool is_status_check(std::span<const char* const> words);

} // namespace custos::cli
