#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/coordinator/software/software_hosts.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator::software_hosts_tests {

using protocol::software_host;

software_host seen(const char* state, std::int64_t boot, std::uint64_t entries, std::int64_t at) {
  software_host out{"web-1", {state}, at, entries == 0 ? 0 : at, boot, entries};
  if (out.software.state == "foreign")
    out.software.files.push_back({"/tmp/x", "ab", "unpackaged"});
  return out;
}

software_host merged(const software_host& a, const software_host& b) {
  auto out = merge_software_pages({{{a}}, {{b}}}).hosts.at(0);
  EXPECT_EQ(protocol::encode(out),
            protocol::encode(merge_software_pages({{{b}}, {{a}}}).hosts.at(0)));
  return out;
}

TEST(merged_software_test, has_the_longer_log_of_a_boot_whatever_the_clocks_show) {
  EXPECT_EQ(merged(seen("packaged", 1, 10, 200), seen("foreign", 1, 11, 100)).software.state,
            "foreign");
}

TEST(merged_software_test, keeps_the_foreign_files_of_an_earlier_boot_at_another_node) {
  const auto host = merged(seen("foreign", 1, 11, 200), seen("packaged", 2, 5, 100));
  EXPECT_EQ(host.software.state, "packaged");
  EXPECT_EQ(host.earlier_files.at(0).path, "/tmp/x");
}

TEST(merged_software_test, notices_a_host_that_withholds_its_log_from_another_node) {
  EXPECT_EQ(merged(seen("packaged", 1, 10, 100), seen("off", 1, 0, 200)).software.reason, "no-log");
  EXPECT_EQ(merged(seen("foreign", 1, 10, 100), seen("off", 1, 0, 200)).software.state, "foreign");
  const auto rebooted = merged(seen("packaged", 1, 10, 100), seen("off", 2, 0, 200));
  EXPECT_EQ(rebooted.software.state, "off");
  EXPECT_EQ(rebooted.measured_at, 100);
}

TEST(merged_software_test, the_guard_and_provider_why_take_the_longer_log_of_the_same_second) {
  const boost::json::object shorter{{"at", 100}, {"boot_order", 1}, {"log_order", 10}};
  const boost::json::object longer{{"at", 100}, {"boot_order", 1}, {"log_order", 11}};
  EXPECT_TRUE(is_later_answer(longer, shorter));
  EXPECT_FALSE(is_later_answer(shorter, longer));
  const auto row = [](std::uint32_t source, std::int64_t log_order) {
    gateway::standing_row out;
    out.verdict = std::make_shared<const host_verdict>([] {
      host_verdict v;
      v.accepted = true;
      return v;
    }());
    out.at = out.last_attested = 100;
    out.boot = 1;
    out.signed_source = source;
    out.log_order = log_order;
    return standing_list{out};
  };
  EXPECT_EQ(merge_standings(row(0, 10), row(1, 11)).at(0).signed_source, 1);
  EXPECT_EQ(merge_standings(row(0, 11), row(1, 10)).at(0).signed_source, 0);
}

TEST(merged_software_test, ends_where_the_shortest_page_does) {
  const auto page = merge_software_pages({{{{"a", {}}, {"b", {}}}, "b"}, {{{"a", {}}, {"c", {}}}}});
  EXPECT_EQ(page.hosts.size(), 2);
  EXPECT_EQ(page.next, "b");
}

} // namespace custos::coordinator::software_hosts_tests
