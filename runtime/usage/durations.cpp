#include "runtime/usage/durations.hpp"

#include "adapters/text/characters.hpp"

#include <algorithm>
#include <array>
#include <CLI/CLI.hpp>

namespace custos::runtime::usage {

namespace {

struct time_unit {
  std::string_view letter, abbreviation, word;
  std::int64_t seconds;
};

constexpr time_unit second_unit{"s", "sec", "second", 1};
constexpr time_unit minute_unit{"m", "min", "minute", 60};
constexpr time_unit hour_unit{"h", "hr", "hour", 3600};
constexpr time_unit day_unit{"d", "day", "day", 86400};
constexpr time_unit week_unit{"w", "wk", "week", 7 * day_unit.seconds};
constexpr std::int64_t duration_s_max = day_unit.seconds * 365 * 300;

std::optional<std::int64_t> seconds_of_unit(std::string_view name) {
  for (const auto& unit : {second_unit, minute_unit, hour_unit, day_unit, week_unit})
    if (name == unit.letter || name == unit.abbreviation || name == unit.word ||
        name == std::string(unit.word) + "s")
      return unit.seconds;
  return std::nullopt;
}

/// Removes the leading characters that are in `set` from the text, and returns them.
std::string_view take_leading(std::string_view& text, std::string_view set) {
  const auto taken = text.substr(0, text.find_first_not_of(set));
  text.remove_prefix(taken.size());
  return taken;
}

/// Returns an error if the option has a range that excludes `count`. CLI11 exposes a range only in
/// the name of the type, as in "UINT:INT in [1 - 600]".
std::string check_duration_range(std::string_view type, const time_unit& unit, std::int64_t count) {
  constexpr std::string_view start = " in [";
  const auto found = type.find(start);
  if (found == std::string_view::npos)
    return {};
  type.remove_prefix(found + start.size());
  const auto least = text::number_of<std::int64_t>(take_leading(type, "0123456789"));
  take_leading(type, " -");
  const auto most = text::number_of<std::int64_t>(take_leading(type, "0123456789"));
  if (!least || !most || *most > duration_s_max || (count >= *least && count <= *most))
    return {};
  return " is out of range: expected " + exact_duration(*least * unit.seconds) + " to " +
         exact_duration(*most * unit.seconds);
}

/// Replaces a duration with a count of `unit`, and returns an error or an empty text. Words such as
/// "default" and numbers in any base are left to the option.
std::string convert_duration(std::string& value, const time_unit& unit, const std::string& type) {
  if (value.empty() || value.front() < '0' || value.front() > '9' || value.starts_with("0x") ||
      value.find_first_not_of("0123456789_ ") == std::string::npos)
    return {};
  const auto seconds = parse_duration(value);
  if (!seconds)
    return value + " is not a duration: expected a whole number with s, m, h, d or w, such as 30d";
  if (*seconds % unit.seconds != 0)
    return value + " is not a whole number of " + std::string(unit.word) + "s";
  const auto count = *seconds / unit.seconds;
  if (const auto refusal = check_duration_range(type, unit, count); !refusal.empty())
    return value + refusal;
  value = std::to_string(count);
  return {};
}

const time_unit* unit_of_option(const CLI::Option& option) {
  if (option.get_lnames().empty() || option.get_items_expected_max() == 0)
    return nullptr;
  const auto words = "-" + option.get_lnames().front() + "-";
  if (words.ends_with("-seconds-"))
    return &second_unit;
  return words.find("-days-") == std::string::npos ? nullptr : &day_unit;
}

} // namespace

std::optional<std::int64_t> parse_duration(std::string_view text) {
  std::int64_t total = 0;
  do {
    const auto number = text::number_of<std::int64_t>(take_leading(text, "0123456789"));
    take_leading(text, " ");
    const auto unit = seconds_of_unit(take_leading(text, "abcdefghijklmnopqrstuvwxyz"));
    take_leading(text, " ");
    if (!number || !unit || *number > (duration_s_max - total) / *unit)
      return std::nullopt;
    total += *number * *unit;
  } while (!text.empty());
  return total;
}

std::string exact_duration(std::int64_t seconds) {
  auto unit = second_unit;
  for (const auto& larger : {minute_unit, hour_unit, day_unit})
    if (seconds != 0 && seconds % larger.seconds == 0)
      unit = larger;
  const auto count = seconds / unit.seconds;
  return std::to_string(count) + " " + std::string(unit.word) + (count == 1 ? "" : "s");
}

std::string rough_duration(std::int64_t seconds) {
  constexpr auto month_s = 30 * day_unit.seconds;
  if (seconds < minute_unit.seconds)
    return std::to_string(seconds) + " s";
  if (seconds < hour_unit.seconds)
    return std::to_string(seconds / minute_unit.seconds) + " min";
  if (seconds < 2 * day_unit.seconds)
    return std::to_string(seconds / hour_unit.seconds) + " h";
  return seconds < 3 * month_s ? std::to_string(seconds / day_unit.seconds) + " days"
                               : std::to_string(seconds / month_s) + " months";
}

void add_units(CLI::App& app) {
  for (auto* const option : app.get_options())
    if (const auto* const unit = unit_of_option(*option)) {
      const auto convert = [unit, type = option->get_type_name()](std::string& value) {
        return convert_duration(value, *unit, type);
      };
      option->transform(CLI::Validator(convert, ""));
      option->description(option->get_description() +
                          (unit == &day_unit ? " (units: d, w)" : " (units: s, m, h, d, w)"));
    }
  for (auto* const command : app.get_subcommands({}))
    add_units(*command);
}

} // namespace custos::runtime::usage
