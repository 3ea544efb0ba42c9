#include "actors/keyprovider/register/relay_marks.hpp"

#include <algorithm>
#include <utility>

namespace custos::keyprovider {

namespace {

/// Further senders share the empty name with earlier releases, and never confirm anything.
constexpr std::size_t marked_senders_max = 256;

} // namespace

void relay_marks::note(const sender_progress& from, std::uint64_t before, std::uint64_t after) {
  if (const auto found = senders_.find(from.instance);
      found != senders_.end() && !from.instance.empty() &&
      found->second.older.through <= from.settled) {
    if (const auto newer = found->second.newer; newer && newer->through > from.settled)
      found->second = {*newer, std::nullopt};
    else
      senders_.erase(found);
  }
  if (after == before)
    return;
  const batches added{before, from.through};
  const auto [place, is_first] = senders_.try_emplace(
      senders_.size() < marked_senders_max ? from.instance : "", unconfirmed{added, std::nullopt});
  if (is_first)
    return;
  const auto newer = place->second.newer.value_or(added);
  place->second.newer = {newer.before, std::max(newer.through, from.through)};
}

std::optional<std::uint64_t> relay_marks::take() {
  std::optional<std::uint64_t> out;
  for (const auto& [instance, marks] : std::exchange(senders_, {}))
    out = std::min(out.value_or(marks.older.before), marks.older.before);
  return out;
}

} // namespace custos::keyprovider
