#include "adapters/text/nearest.hpp"

#include <algorithm>
#include <utility>

namespace custos::text {

namespace {

/// How many letters were left out, added, changed or swapped with the next (the restricted distance
/// of Damerau and Levenshtein).
std::size_t typing_errors(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> d(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i)
    for (std::size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        d[i][j] = i + j;
        continue;
      }
      const std::size_t changed = a[i - 1] == b[j - 1] ? 0 : 1;
      d[i][j] = std::min({d[i - 1][j] + 1, d[i][j - 1] + 1, d[i - 1][j - 1] + changed});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        d[i][j] = std::min(d[i][j], d[i - 2][j - 2] + 1);
    }
  return d[a.size()][b.size()];
}

} // namespace

std::optional<std::string> nearest(std::string_view typed, const std::vector<std::string>& names) {
  constexpr std::size_t typed_max = 128; // nobody types more by mistake
  if (typed.size() < 2 || typed.size() > typed_max)
    return std::nullopt;
  std::optional<std::string> found;
  // One wrong letter in three makes another word.
  std::pair fewest(std::max<std::size_t>(1, typed.size() / 3) + 1, std::size_t{0});
  for (const auto& name : names) {
    const auto whole = typing_errors(typed, name);
    // Many type the beginning of a name only.
    const auto begun = typing_errors(typed, std::string_view(name).substr(0, typed.size()));
    const std::pair errors(std::min(whole, begun), whole);
    if (errors >= fewest)
      continue;
    fewest = errors;
    found = name;
  }
  return found;
}

} // namespace custos::text
