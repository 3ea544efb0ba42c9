#pragma once
// The findings that the metrics show. A scrape must not wait for nodes or hosts, so the coordinator
// judges the site in the background while it is scraped. Thread-safe.

#include "actors/coordinator/status/site_findings.hpp"

#include <mutex>

namespace custos::coordinator {

class finding_board {
public:
  /// Replaces the findings. `now` is the Unix time.
  void publish(site_findings found, std::int64_t now);
  /// Returns the published findings, or only not-judged if there are none or they are too old.
  [[nodiscard]] site_findings current(std::int64_t now) const;

private:
  mutable std::mutex mutex_;
  site_findings found_;
  std::int64_t at_ = 0;
};

} // namespace custos::coordinator
