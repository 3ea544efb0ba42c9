#include "actors/coordinator/documents/boot_reports.hpp"

#include "actors/coordinator/documents/host_report.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shortened.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

std::optional<protocol::reported_check> boot_report_of(const bj::object& statuses,
                                                       std::string_view host) {
  const auto& status = json::object_of(json::object_of(statuses, host),
                                       protocol::name_of<&protocol::member_status::status>);
  auto check = protocol::member_in<&protocol::host_report::boot_check>(status);
  if (!check)
    return std::nullopt;
  if (check->comes_back != "yes" && check->comes_back != "no")
    check->comes_back = "unknown";
  check->problem = text::shortened(check->problem, reported_text_bytes_max);
  return check;
}

void count_boot_report(bj::object& counts, const protocol::reported_check& report) {
  const auto add = [&counts](std::string_view name) {
    const auto before = json::number_of(counts, name);
    counts[name] = before + 1;
  };
  add(report.comes_back);
  if (report.stale_initramfs)
    add("stale_initramfs");
}

} // namespace custos::coordinator
