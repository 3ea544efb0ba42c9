#include "actors/keyprovider/register/refused_keys.hpp"

#include <algorithm>

namespace custos::keyprovider {

void refused_keys::add(refused_key refusal) {
  const auto first = all_.lower_bound({refusal.host, "", "", ""});
  const auto last = std::find_if(
      first, all_.end(), [&refusal](const auto& one) { return one.second.host != refusal.host; });
  position where{refusal.host, refusal.provider, refusal.context, refusal.file};
  const auto is_older = [](const auto& a, const auto& b) {
    return a.second.at_ms < b.second.at_ms;
  };
  if (!all_.contains(where)) {
    if (static_cast<std::size_t>(std::distance(first, last)) >= refused_keys_per_host_max)
      all_.erase(std::min_element(first, last, is_older));
    else if (all_.size() >= refused_keys_max)
      all_.erase(std::min_element(all_.begin(), all_.end(), is_older));
  }
  all_.insert_or_assign(std::move(where), std::move(refusal));
  ++last_change_;
}

} // namespace custos::keyprovider
