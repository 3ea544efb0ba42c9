#include "cli/times.hpp"

#include "adapters/crypto/undated.hpp"
#include "runtime/usage/durations.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <ctime>
#include <string_view>

namespace custos::cli {

using runtime::usage::rough_duration;

namespace {

/// Before it, a number is none of our times but a duration or a count.
constexpr std::int64_t first_time = 1'000'000'000;
constexpr std::int64_t last_time = 100'000'000'000;

constexpr std::array<std::string_view, 6> whole_names{"at",      "since", "time",
                                                      "created", "ends",  "changed"};
constexpr std::array<std::string_view, 5> endings{"_at", "_since", "_time", "expires", "attested"};

bool names_time(std::string_view name) {
  return std::ranges::find(whole_names, name) != whole_names.end() ||
         std::ranges::any_of(endings, [name](auto end) { return name.ends_with(end); });
}

} // namespace

std::string age_of(std::int64_t since, std::int64_t now) {
  return since == 0 ? "-" : rough_duration(std::max<std::int64_t>(now - since, 0)); // clocks differ
}

std::string local_time(std::int64_t at) {
  const std::time_t seconds = at;
  std::tm local{};
  std::array<char, 32> text{};
  if (::localtime_r(&seconds, &local) == nullptr ||
      std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M", &local) == 0)
    return std::to_string(at);
  return text.data();
}

std::string readable_time(std::int64_t at, std::int64_t now) {
  return local_time(at) + (at > now ? " (in " + rough_duration(at - now) + ")"
                                    : " (" + rough_duration(now - at) + " ago)");
}

void make_times_readable(boost::json::value& answer, std::int64_t now) {
  if (auto* const list = answer.if_array())
    for (auto& item : *list)
      make_times_readable(item, now);
  auto* const object = answer.if_object();
  if (object == nullptr)
    return;
  for (auto& [name, value] : *object) {
    const auto* const number = value.if_int64();
    if (number != nullptr && *number == crypto::no_expiry && names_time(name))
      value = "never";
    else if (number != nullptr && *number > first_time && *number < last_time && names_time(name))
      value = readable_time(*number, now);
    else
      make_times_readable(value, now);
  }
}

} // namespace custos::cli
