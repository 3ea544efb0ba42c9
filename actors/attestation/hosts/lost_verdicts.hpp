#pragma once
// When the cluster may last have lost verdicts. Each node keeps its own, so they go with a node
// that is removed or rolled back, with a store that is deleted, and with the last second before a
// crash. Pure.

#include <boost/describe/class.hpp>
#include <cstdint>
#include <optional>
#include <vector>

namespace custos::attestation {

struct lost_verdicts {
  std::int64_t until = 0;  ///< Earlier verdicts may be missing. It is 0 if none was ever lost.
  bool is_running = false; ///< The node has started, and has not stored all its verdicts since.
  std::vector<std::uint64_t> members = {}; ///< The ids of the cluster's members.
};
BOOST_DESCRIBE_STRUCT(lost_verdicts, (), (until, is_running, members))

/// Returns the state of a node that starts. `stored` is unset if the store has none, and
/// `is_store_new` is true if a node that has run before finds no records.
lost_verdicts after_start(const std::optional<lost_verdicts>& stored, bool is_store_new,
                          std::int64_t now);

/// Returns the state once the cluster has these members.
lost_verdicts with_members(lost_verdicts state, std::vector<std::uint64_t> members,
                           std::int64_t now);

/// Returns the state of a node that has learned that it was rolled back.
lost_verdicts after_rollback(lost_verdicts state, std::int64_t now);

} // namespace custos::attestation
