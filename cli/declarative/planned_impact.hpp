#pragma once
// Tells which hosts the steps of `custos apply` affect.

#include "cli/declarative/plan.hpp"
#include "cli/session.hpp"

#include <string>
#include <vector>

namespace custos::declarative {

struct planned_impact {
  bool harms_hosts = false;
};

/// Asks each trust authority cluster that exists already, and prints the effect.
planned_impact announce_plan(cli::session& s, const plan& all, const configuration& current,
                             bool is_dry_run);

} // namespace custos::declarative
