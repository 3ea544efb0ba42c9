#pragma once
// The site's findings as metrics.

#include "messages/protocol/finding.hpp"
#include "runtime/server/metrics.hpp"

namespace custos::runtime {

/// Adds one sample for each kind of finding, which is 0 if there is none of that kind.
void add_finding_metrics(std::vector<metric_sample>& out,
                         const std::vector<protocol::finding>& found);

} // namespace custos::runtime
