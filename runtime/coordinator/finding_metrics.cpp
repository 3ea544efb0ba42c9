#include "runtime/coordinator/finding_metrics.hpp"

#include "actors/coordinator/status/finding_kinds.hpp"

#include <algorithm>

namespace custos::runtime {

void add_finding_metrics(std::vector<metric_sample>& out,
                         const std::vector<protocol::finding>& found) {
  for (const auto& kind : coordinator::finding_kinds())
    add_sample(out, "custos_findings", "Findings that `custos status` shows, by code", false,
               std::ranges::count(found, kind.code, &protocol::finding::code),
               {{"code", std::string(kind.code)},
                {"severity", std::string(coordinator::name_of_severity(kind.level))}});
}

} // namespace custos::runtime
