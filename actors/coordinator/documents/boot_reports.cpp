#include "actors/coordinator/documents/boot_reports.hpp"

#include "actors/coordinator/documents/host_report.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shortened.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

std::optional<boot_report> boot_report_of(const bj::object& statuses, std::string_view host) {
  const auto* check = &statuses;
  for (const auto name : {host, std::string_view("status"), std::string_view("boot_check")}) {
    const auto* const member = check->if_contains(name);
    if (member == nullptr || !member->is_object())
      return std::nullopt;
    check = &member->get_object();
  }
  const auto answer = json::text_of(*check, "comes_back");
  const auto* const stale = check->if_contains("stale_initramfs");
  return boot_report{answer == "yes" || answer == "no" ? answer : "unknown",
                     stale != nullptr && *stale == bj::value(true),
                     text::shortened(json::text_of(*check, "problem"), reported_text_bytes_max)};
}

bj::object count_boot_reports(const bj::object& statuses) {
  bj::object counts;
  const auto add = [&counts](std::string_view name) {
    const auto before = json::number_of(counts, name);
    counts[name] = before + 1;
  };
  for (const auto& one : statuses)
    if (const auto report = boot_report_of(statuses, one.key())) {
      add(report->comes_back);
      if (report->stale_initramfs)
        add("stale_initramfs");
    }
  return counts;
}

} // namespace custos::coordinator
