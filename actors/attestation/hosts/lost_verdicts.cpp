#include "actors/attestation/hosts/lost_verdicts.hpp"

#include <algorithm>

namespace custos::attestation {

lost_verdicts after_start(const std::optional<lost_verdicts>& stored, bool is_store_new,
                          std::int64_t now) {
  auto out = stored.value_or(lost_verdicts());
  // A time in the future comes from a wrong clock, and would cast doubt on every new verdict.
  if (stored ? stored->is_running || stored->until > now : is_store_new)
    out.until = now;
  out.is_running = true;
  return out;
}

lost_verdicts with_members(lost_verdicts state, std::vector<std::uint64_t> members,
                           std::int64_t now) {
  std::ranges::sort(members);
  if (!std::ranges::includes(members, state.members))
    state.until = now;
  state.members = std::move(members);
  return state;
}

lost_verdicts after_rollback(lost_verdicts state, std::int64_t now) {
  state.until = now;
  return state;
}

} // namespace custos::attestation
