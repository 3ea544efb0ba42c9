// Prints an overview for each finding, as the coordinator would send it, with its metrics.

#include "actors/coordinator/status/finding_board.hpp"
#include "runtime/coordinator/finding_metrics.hpp"
#include "tests/finding_examples.hpp"

#include <iostream>

namespace {

using namespace custos;

boost::json::object shown(protocol::overview site, coordinator::site_findings found) {
  std::vector<runtime::metric_sample> samples;
  runtime::add_finding_metrics(samples, found);
  boost::json::array metrics;
  for (const auto& one : samples)
    if (one.value != 0)
      metrics.emplace_back(one.labels.at("severity") + " " + one.labels.at("code"));
  site.findings = std::move(found);
  return {{"overview", protocol::encode(site)}, {"metrics", std::move(metrics)}};
}

} // namespace

int main() {
  using namespace finding_examples;
  boost::json::array all;
  all.emplace_back(shown(healthy(), coordinator::finding_board().current(now)));
  for (const auto& one : examples) {
    auto site = healthy();
    one.change(site, site.trust_authority.front());
    all.emplace_back(shown(site, coordinator::findings_of_site(site, now)));
  }
  std::cout << boost::json::serialize(all) << "\n";
}
