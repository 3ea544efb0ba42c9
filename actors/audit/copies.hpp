#pragma once
// The names and documents with which nodes describe the copies of audit logs that they keep.

#include "actors/audit/chain.hpp"

#include <vector>

namespace custos::audit {

/// A node keeps copies of at most this many logs, and at most this many copies of each.
inline constexpr std::size_t copied_logs_max = 256;
inline constexpr std::size_t copies_per_log_max = 256;
inline constexpr std::uint32_t copy_number_max = 1'000'000'000;
inline constexpr std::size_t log_name_bytes_max = 255;

/// A node's log is named after the node. A coordinator's log is named by this prefix and the common
/// name of its client certificate. No node can have such a name.
inline constexpr std::string_view coordinator_log_prefix = "coordinator@";

/// Fails unless `log` is such a name, which is then also safe as the name of a directory.
result<void> check_log_name(std::string_view log);
/// Parses the number of a copy. Errors name the field "copy".
result<std::uint32_t> copy_number_of(std::string_view text);

/// One unbroken piece of a log. A sender begins another copy when its chain does not continue any
/// that the node has, for example after its disk was replaced.
struct copy_summary {
  std::string log;
  std::uint32_t copy = 0;
  std::uint64_t first = 0; ///< This is 0 if the copy is empty or cannot be opened.
  chain_head last;
  std::string problem = {}; ///< Explains why the copy cannot be opened, if that is so.
};

struct copy_list {
  std::string node; ///< The node that keeps these copies.
  std::vector<copy_summary> copies;
};

std::string document_of(const copy_list& list);
/// Ignores members that it does not know, because a later release may have written the document.
result<copy_list> copy_list_of(std::string_view document);

} // namespace custos::audit
