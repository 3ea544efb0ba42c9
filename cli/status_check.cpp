#include "cli/status_check.hpp"

#include "actors/coordinator/status/finding_kinds.hpp"
#include "adapters/text/printable.hpp"

#include <algorithm>
#include <array>

namespace custos::cli {

namespace {

/// A monitoring system reads everything after a vertical bar as performance data.
std::string plug_in_text(std::string_view given) {
  auto out = text::printable(given);
  std::ranges::replace(out, '|', '/');
  return out;
}

} // namespace

plug_in_answer verdict_of_check(const std::vector<protocol::finding>& found,
                                const std::vector<std::string>& ignored) {
  using coordinator::severity;
  std::array<std::size_t, 4> counts{};
  const protocol::finding* worst = nullptr;
  std::string details;
  for (const auto& one : found) {
    const auto level = coordinator::severity_of(one);
    const bool is_ignored = std::ranges::count(ignored, one.code) != 0;
    details += plug_in_text((is_ignored ? "ignored" : one.severity) + " " + one.code + ": " +
                            one.message + (one.remedy.empty() ? "" : " Run: " + one.remedy));
    details += '\n';
    if (is_ignored)
      continue;
    ++counts.at(static_cast<std::size_t>(level));
    if (worst == nullptr && coordinator::needs_attention(one))
      worst = &one;
  }
  plug_in_answer out{0, "CUSTOS OK - nothing needs attention"};
  if (worst != nullptr) {
    constexpr std::array<std::pair<int, const char*>, 3> states{
        {{2, "CRITICAL"}, {1, "WARNING"}, {check_unknown_exit, "UNKNOWN"}}};
    const auto [code, word] = states.at(static_cast<std::size_t>(coordinator::severity_of(*worst)));
    out = {code, std::string("CUSTOS ") + word + " - " + plug_in_text(worst->message)};
    if (const auto more = counts[0] + counts[1] + counts[2] - 1; more != 0)
      out.text.append(" (and ").append(std::to_string(more)).append(" more)");
  }
  out.text += " |";
  for (const auto level : {severity::critical, severity::warning, severity::unknown})
    out.text.append(" ")
        .append(coordinator::name_of_severity(level))
        .append("=" + std::to_string(counts.at(static_cast<std::size_t>(level))));
  out.text.append("\n").append(details);
  return out;
}

bool is_status_check(std::span<const char* const> words) {
  const auto command = std::find(words.begin(), words.end(), std::string_view("status"));
  return std::find(command, words.end(), std::string_view("--check")) != words.end();
}

plug_in_answer verdict_of_failure(std::string_view why) {
  return {check_unknown_exit, "CUSTOS UNKNOWN - " + plug_in_text(why) + "\n"};
}

} // namespace custos::cli
