#include "actors/coordinator/status/finding_board.hpp"

#include "actors/coordinator/status/finding_kinds.hpp"

namespace custos::coordinator {

void finding_board::publish(site_findings found, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  found_ = std::move(found);
  at_ = now;
}

site_findings finding_board::current(std::int64_t now) const {
  constexpr std::int64_t age_s_max = 300;
  const std::lock_guard guard(mutex_);
  if (at_ == 0 || std::abs(now - at_) > age_s_max)
    return {completed_finding({.code = "not-judged", .remedy = "custos status"})};
  return found_;
}

} // namespace custos::coordinator
