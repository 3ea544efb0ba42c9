#pragma once
// Tells which hosts the steps of `custos apply` affect.

#include "runtime/cli/declarative/plan.hpp"
#include "runtime/cli/session.hpp"

#include <string>
#include <vector>

namespace custos::declarative {

struct planned_impact {
  std::vector<std::string> sentences;
  bool harms_hosts = false;
};

/// Asks each trust authority cluster that exists already. `modal` is "will" or "would".
planned_impact impact_of_plan(cli::session& s, const plan& all, const configuration& current,
                              const std::string& modal);

} // namespace custos::declarative
