#include "cli/disaster/record_order.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

/// A filtered export begins a chain with each line, so old ends are forgotten beyond this number.
constexpr std::size_t open_chains_max = 4096;

void order_groups_by_log(std::vector<found_change>& changes, bool by_second) {
  using group_key = std::tuple<std::int64_t, std::uint64_t, std::string, std::string>;
  std::map<group_key, std::vector<std::size_t>> groups;
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (const auto& one = changes[i].change; one.is_configuration())
      groups[{one.details.era, one.details.revision, one.name(), by_second ? one.time : ""}]
          .push_back(i);
  for (const auto& [key, places] : groups) {
    const auto log = changes[places.front()].log;
    if (std::ranges::any_of(places, [&](std::size_t at) { return changes[at].log != log; }))
      continue;
    std::vector<found_change> group;
    group.reserve(places.size());
    for (const auto at : places)
      group.push_back(std::move(changes[at]));
    std::ranges::sort(group, {}, &found_change::sequence);
    for (std::size_t i = 0; i < places.size(); ++i)
      changes[places[i]] = std::move(group[i]);
  }
}

} // namespace

std::uint64_t log_numbers::of(std::string_view line) {
  const auto link = audit::read_line(line);
  if (!link)
    return ++count_;
  const auto continued = by_last_hash_.extract(link->previous);
  const auto number = continued ? continued.mapped() : ++count_;
  if (by_last_hash_.size() >= open_chains_max)
    by_last_hash_.clear();
  by_last_hash_[link->head.hash] = number;
  return number;
}

void order_by_logs(std::vector<found_change>& changes) {
  order_groups_by_log(changes, true);
  order_groups_by_log(changes, false);
}

} // namespace custos::cli
