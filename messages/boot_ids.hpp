#pragma once
// A boot may rest on several approvals. Tokens and verdicts then join their ids with '+', beginning
// with the one that accepts the software.

#include "messages/checks.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace custos {

/// Returns whether `id` is among the joined ids. All ids have the same length.
constexpr bool names_boot(std::string_view ids, std::string_view id) {
  return ids.find(id) != std::string_view::npos;
}

/// Returns the joined ids of all `boots`.
std::string joined_ids(const auto& boots) {
  std::string out;
  for (const auto& boot : boots)
    out.append(out.empty() ? "" : "+").append(boot.id);
  return out;
}

/// Returns the single ids among the joined ones.
inline std::vector<std::string_view> split_ids(std::string_view ids) {
  std::vector<std::string_view> out;
  while (!ids.empty()) {
    out.push_back(ids.substr(0, ids.find('+')));
    ids.remove_prefix(std::min(ids.size(), out.back().size() + 1));
  }
  return out;
}

/// Returns whether each of the joined ids is that of one of `boots`.
bool are_all_among(std::string_view ids, const auto& boots) {
  while (!ids.empty()) {
    const auto id = ids.substr(0, ids.find('+'));
    if (std::ranges::none_of(boots, [id](const auto& boot) { return boot.id == id; }))
      return false;
    ids.remove_prefix(std::min(ids.size(), id.size() + 1));
  }
  return true;
}

/// Returns whether a check refuses what a host has booted, so that an approval may help.
inline bool is_check_of_boot(std::string_view check) {
  return about_check(check).concerns == concern::boot;
}

} // namespace custos
