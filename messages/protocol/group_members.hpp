#pragma once
// Which hosts a host group has.

#include "adapters/text/text.hpp"
#include "messages/config.hpp"

#include <algorithm>

namespace custos::protocol {

/// Returns whether the group has the host, by its name or by a pattern.
inline bool is_member(const host_group& group, const std::string& host) {
  return std::ranges::binary_search(group.hosts, host) ||
         std::ranges::any_of(group.host_patterns, [&host](const auto& pattern) {
           return text::matches_pattern(host, pattern);
         });
}

} // namespace custos::protocol
