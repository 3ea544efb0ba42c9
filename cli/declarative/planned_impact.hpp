#pragma once
// Has the guard judge all steps of `custos apply` together, before the first one is taken.

#include "cli/declarative/plan.hpp"
#include "cli/session.hpp"

#include <set>

namespace custos::declarative {

struct planned_impact {
  bool needs_consent = false;
  /// The effect of these steps has been shown, so the guard need not ask about them one by one.
  std::set<object_key> judged;
};

/// Asks each trust authority cluster that exists already, and prints the effect. Fails if one of
/// them is going to refuse a step.
result<planned_impact> announce_plan(cli::session& s, const plan& all, const configuration& current,
                                     bool is_dry_run);

} // namespace custos::declarative
