#pragma once
// An export of several logs is a file of JSON lines in which each chain follows a heading,
// {"log":"NAME"}. The records are unchanged, so the file can be verified offline.

#include "actors/audit/verification.hpp"

namespace custos::audit {

inline constexpr std::size_t exported_chains_max = 65536;

/// Returns the heading with its line feed.
std::string export_heading(std::string_view log);

/// Returns true if the file can be read and begins with a heading.
bool is_site_export(const std::filesystem::path& file);

struct exported_chain {
  std::string log;
  result<chain_summary> outcome;
};
/// Verifies each chain by itself. Fails only if the file cannot be read or has another format.
result<std::vector<exported_chain>> verify_site_export(const std::filesystem::path& file,
                                                       const verify_demands& demands);

} // namespace custos::audit
