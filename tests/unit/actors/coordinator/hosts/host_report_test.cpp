#include "actors/coordinator/hosts/host_report.hpp"

#include "messages/protocol/host_report.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>
#include <string>

namespace custos::coordinator {

namespace bj = boost::json;

TEST(host_report, keeps_everything_that_an_agent_writes) {
  host_status status;
  status.state = "failed";
  status.notice = "no boot log";
  status.pcr = 4;
  status.event = 7;
  status.boot.emplace();
  rewrap_status rewrap;
  rewrap.problems.emplace_back();
  auto written = protocol::encode(protocol::report_of(status));
  written["rewrap"] = protocol::encode(rewrap);
  const auto text = bj::serialize(written);
  EXPECT_EQ(bj::serialize(read_host_report(text).value()), text);
}

TEST(host_report, leaves_out_unknown_members_and_shortens_long_texts) {
  const auto report = read_host_report(R"({"state": "failed", "newer": [[[1]]], "error": ")" +
                                       std::string(100'000, 'e') + "\"}")
                          .value();
  EXPECT_FALSE(report.contains("newer"));
  EXPECT_EQ(report.at("error").as_string(), std::string(reported_text_bytes_max, 'e') + "...");
}

TEST(host_report, is_refused_if_it_breaks_the_schema) {
  const std::pair<std::string, std::string> cases[] = {
      {"{}", "/state"},
      {R"({"state": "quarantined"})", "/state"},
      {R"({"state": "attested\n"})", "/state"},
      {R"({"state": "attested", "last_attested": -1})", "/last_attested"},
      {R"({"state": "attested", "last_attested": 9000000000000000000})", "/last_attested"},
      {R"({"state": "attested", "image": {"name": []}})", "/image/name"},
      {R"({"state": "attested", "rewrap": {"problems": [1]}})", "/rewrap/problems/0"}};
  for (const auto& [body, field] : cases) {
    const auto report = read_host_report(body);
    ASSERT_FALSE(report) << body;
    EXPECT_EQ(report.failure().field, field) << body;
  }
  EXPECT_FALSE(read_host_report("[]"));
  EXPECT_FALSE(
      read_host_report(R"({"state": "attested"})" + std::string(host_report_bytes_max, ' ')));
}

} // namespace custos::coordinator
