#include "cli/since.hpp"

#include "messages/clock.hpp"
#include "runtime/usage/durations.hpp"

#include <array>
#include <ctime>

namespace custos::cli {

namespace {

/// The local midnight so many days before today's.
std::int64_t midnight_before(std::int64_t now, int days) {
  std::tm day{};
  const std::time_t at = now;
  localtime_r(&at, &day);
  day.tm_hour = day.tm_min = day.tm_sec = 0;
  day.tm_mday -= days;
  day.tm_isdst = -1; // as it was then
  return std::mktime(&day);
}

} // namespace

std::string moment_of(const std::string& text, std::int64_t now) {
  if (text == "today")
    return timestamp(midnight_before(now, 0));
  if (text == "yesterday")
    return timestamp(midnight_before(now, 1));
  if (const auto span = runtime::usage::parse_duration(text))
    return timestamp(now - *span);
  return text;
}

std::string local_time_of(const std::string& time, std::int64_t now) {
  std::tm parts{};
  const char* const end = strptime(time.c_str(), "%Y-%m-%dT%H:%M:%SZ", &parts);
  if (end == nullptr || *end != '\0')
    return time;
  const std::time_t at = timegm(&parts);
  const std::time_t present = now;
  std::tm today{};
  localtime_r(&at, &parts);
  localtime_r(&present, &today);
  std::array<char, 32> out{};
  const auto size =
      std::strftime(out.data(), out.size(),
                    parts.tm_year == today.tm_year ? "%e %b %H:%M" : "%e %b %Y %H:%M", &parts);
  return std::string(out.data(), size);
}

std::optional<std::int64_t> unix_time_of(const std::string& text) {
  std::tm parts{};
  const char* const end = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts);
  if (end == nullptr)
    return std::nullopt;
  const auto zone =
      text.find_first_not_of(".0123456789", static_cast<std::size_t>(end - text.c_str()));
  if (zone == std::string::npos || text.substr(zone) != "Z")
    return std::nullopt;
  return ::timegm(&parts);
}

} // namespace custos::cli
