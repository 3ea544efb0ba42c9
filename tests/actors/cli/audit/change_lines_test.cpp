// What `custos audit changes` says of the records of several logs.

#include "cli/audit/change_lines.hpp"
#include "cli/since.hpp"

#include <boost/json.hpp>
#include <cstdlib>
#include <gmock/gmock.h>
#include <time.h>

namespace custos::cli::change_lines_tests {

namespace {

constexpr std::int64_t now = 1'797'861'720; // 2026-12-21T14:02:00Z

class change_lines : public ::testing::Test {
protected:
  change_lines() {
    ::setenv("TZ", "UTC-1", 1); // an hour ahead of UTC
    ::tzset();
  }
  ~change_lines() override {
    ::unsetenv("TZ");
    ::tzset();
  }
  void take(const std::string& node, const std::string& time, const std::string& actor,
            const std::string& action, const std::string& object, const std::string& detail,
            const std::string& outcome = "ok") {
    all.take(node, {1, time, {actor, "", action, object, outcome, detail}});
  }

  change_list all;
};

const std::string images_changed =
    R"(revision 12 {"for":"ann","task":"1:prod","changes":{"access.images":{"from":[],"to":["web"]}}})";

} // namespace

TEST_F(change_lines, say_who_and_what_once_and_newest_last) {
  take("", "2026-12-21T13:02:05Z", "ann", "ti.tac.kms:Providers.update", "prod", "task 1:prod");
  take("", "2026-12-21T13:05:00Z", "ann", "user.add", "bob", "");
  take("", "2026-12-21T13:05:00Z", "ann", "session.create", "ann", "");
  take("", "2026-12-21T13:06:00Z", "bob", "user.add", "max", "no", "forbidden");
  take("n1", "2026-12-21T13:02:04Z", "coordinator", "config.put", "key-providers/disk",
       images_changed);
  take("n2", "2025-12-20T13:00:00Z", "admin", "config.put", "principals/ann",
       R"(revision 9 {"created":true,"changes":{"role":{"from":null,"to":"auditor"}}})");
  take("n2", "2026-12-21T13:00:00Z", "admin", "config.erase", "denials/old", "revision 10");
  take("n2", "2026-12-21T13:00:01Z", "web-1", "key.generate", "disk", "");
  EXPECT_EQ(lines_of(all.changes(), now),
            "20 Dec 2025 14:00  admin  access of ann  added, role: auditor\n"
            "21 Dec 14:00       admin  denial old     removed\n"
            "21 Dec 14:02       ann    provider disk  images: any -> web\n"
            "21 Dec 14:05       ann    user.add bob\n");
  const auto json = json_of(all.changes());
  ASSERT_EQ(json.size(), 4U);
  EXPECT_EQ(json[2].at("who").as_string(), "ann");
  EXPECT_EQ(json[2].at("time").as_string(), "2026-12-21T13:02:04Z");
  EXPECT_EQ(json[2].at("changes").at(0).at("to"), boost::json::parse(R"(["web"])"));
}

TEST_F(change_lines, move_no_terminal) {
  take("", "2026-12-21T13:05:00Z", "a\x1b[2J", "user.add", "b\nc", "");
  EXPECT_EQ(lines_of(all.changes(), now), "21 Dec 14:05  a\\x1b[2J  user.add b\\x0ac\n");
}

TEST_F(change_lines, show_the_values_in_records_of_the_coordinator_and_approvals_once) {
  const std::string time = "2026-12-21T13:00:00Z";
  const std::string quarantined = R"("changes":{"quarantined":{"from":false,"to":true}}})";
  take("", time, "ann", "custos:Hosts.quarantine", "ta/h1", "task 1:ta {" + quarantined);
  take("n1", time, "coordinator", "config.put", "hosts/h1",
       R"(revision 2 {"for":"ann","task":"1:ta",)" + quarantined);
  take("", time, "ann", "custos:Hosts.approve", "ta/h2",
       R"(task 2: {"changes":{"approved_boot":{"from":null,"to":"aa"}}})");
  take("n1", time, "coordinator", "host.approve", "h2",
       R"(aa of web: k {"for":"ann","task":"2:"})");
  take("n1", time, "bob", "host.withdraw", "h2", "aa");
  EXPECT_EQ(lines_of(all.changes(), now),
            "21 Dec 14:00  ann  host h1              quarantined: false -> true\n"
            "21 Dec 14:00  ann  Hosts.approve ta/h2  approved_boot: none -> aa\n"
            "21 Dec 14:00  bob  host.withdraw h2     approved_boot: aa -> none\n");
}

TEST_F(change_lines, begin_when_people_say) {
  EXPECT_EQ(moment_of("today", now), "2026-12-20T23:00:00Z");
  EXPECT_EQ(moment_of("yesterday", now), "2026-12-19T23:00:00Z");
  EXPECT_EQ(moment_of("3 days", now), "2026-12-18T14:02:00Z");
  EXPECT_EQ(moment_of("2h", now), "2026-12-21T12:02:00Z");
  EXPECT_EQ(moment_of("2026-01-31", now), "2026-01-31");
  EXPECT_EQ(moment_of("3 apples", now), "3 apples") << "refused by whoever reads times";
}

} // namespace custos::cli::change_lines_tests
