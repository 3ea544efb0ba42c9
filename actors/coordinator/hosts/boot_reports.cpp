#include "actors/coordinator/hosts/boot_reports.hpp"

#include "actors/coordinator/hosts/host_report.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shortened.hpp"
#include "messages/boot_ids.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

std::optional<protocol::reported_check> boot_report_of(const bj::object& statuses,
                                                       const host_state& host) {
  const auto& status = json::object_of(json::object_of(statuses, host.host),
                                       protocol::name_of<&protocol::member_status::status>);
  auto check = protocol::member_in<&protocol::host_report::boot_check>(status);
  if (!check)
    return std::nullopt;
  if (check->comes_back != "yes" && check->comes_back != "no")
    check->comes_back = "unknown";
  check->problem = text::shortened(check->problem, reported_text_bytes_max);
  if (check->awaits_approval.has_value() && host.is_rejected && host.state != "refused") {
    check->comes_back = *check->awaits_approval ? "no" : "unknown";
    check->problem = "it has announced a boot that is rejected";
  } else if (check->awaits_approval.value_or(false) && host.state == "attested" &&
             host.next_boot.empty()) {
    check->comes_back = "unknown";
    check->problem = "no approval is pending, but the host has not checked since. Wait an hour, or "
                     "run `custos-host check-boot` there";
  }
  // A host repeats its check only once an hour, so the site may have shut it out since.
  if (check->comes_back == "yes" && host.state == "quarantined") {
    check->comes_back = "no";
    check->problem = "it is in quarantine";
  } else if (check->comes_back == "yes" && host.state == "refused") {
    check->comes_back = "unknown";
    check->problem = "its last check passed, but it is refused now";
  }
  // The approval that the check relied on may have been undone.
  if (check->comes_back == "yes" && check->awaits_approval.has_value() && !host.next_boot.empty()) {
    check->comes_back = "unknown";
    check->problem = "its last check passed, but an announced boot is not approved. Run "
                     "`custos-host check-boot` there";
  } else if (check->comes_back == "yes" && check->accepted_boot && host.accepted_boots &&
             !names_boot(*host.accepted_boots, *check->accepted_boot)) {
    check->comes_back = "unknown";
    check->problem = "its last check passed, but its next boot has been withdrawn. Run "
                     "`custos-host check-boot` there";
  }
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
