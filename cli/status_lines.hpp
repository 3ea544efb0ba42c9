#pragma once
// `custos status`: how everything stands, in a line for each subject; what needs somebody is in
// capitals, with the command that says more. Pure.

#include "messages/protocol/overview.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace custos::cli {

struct status_line {
  std::string subject; ///< "Hosts"
  std::string text;    ///< "26 attested, 3 REFUSED"
  bool needs_somebody = false;
  std::string command{}; ///< that says more, or mends it; may be empty
};

/// Returns the lines of an overview that has findings. They alone decide which line needs somebody,
/// and what its command is. `now` is the Unix time, and `rekey` sums up an unfinished rekey.
/// Findings with a code in `ignored` are shown, but need nobody.
std::vector<status_line> status_lines(const protocol::overview& site, std::int64_t now,
                                      bool is_for_people = false,
                                      const std::optional<status_line>& rekey = {},
                                      std::span<const std::string> ignored = {});

/// Aligned columns; lines that need somebody are red where there are colours.
std::string text_of_status(const std::vector<status_line>& lines, bool colours = false);

} // namespace custos::cli
