#pragma once
// The results of `custos-host check-boot` that hosts report in their status. Root on a host
// controls them, so they are only displayed. Pure.

#include <boost/json/fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace custos::coordinator {

struct boot_report {
  std::string comes_back; ///< "yes", "no" or "unknown"
  bool stale_initramfs = false;
  std::string problem; ///< This is untrusted text.
};

/// Returns the report of `host` in `statuses`, which is as for host_states(). Returns nullopt if
/// the host has no bound volume, is away, or runs an agent that makes no such report.
std::optional<boot_report> boot_report_of(const boost::json::object& statuses,
                                          std::string_view host);

/// Counts the reports as {"yes", "no", "unknown", "stale_initramfs"}, and leaves out zeros.
boost::json::object count_boot_reports(const boost::json::object& statuses);

} // namespace custos::coordinator
