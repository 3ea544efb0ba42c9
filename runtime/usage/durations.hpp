#pragma once
// Spans of time as people type and read them.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace CLI {
class App;
}

namespace custos::runtime::usage {

/// Reads "90s", "1h30m" or "3 days" as seconds. Returns nullopt for a number without a unit, for a
/// span of more than 300 years, and for any other text.
std::optional<std::int64_t> parse_duration(std::string_view text);

/// Writes the span in the largest unit that divides it, as in "90 minutes" or "1 day".
std::string exact_duration(std::int64_t seconds);

/// Writes the span rounded down to one unit, as in "4 min" or "10 days".
std::string rough_duration(std::int64_t seconds);

/// Lets every option of `app` and its commands take units if its name ends in "-seconds" or has the
/// word "days". A plain number keeps its meaning.
void add_units(CLI::App& app);

} // namespace custos::runtime::usage
