#include "cli/times.hpp"

#include <boost/json.hpp>
#include <cstdlib>
#include <ctime>
#include <gtest/gtest.h>

namespace custos::cli::times_tests {

namespace {

constexpr std::int64_t now = 1'766'448'000; // 2025-12-23 00:00 UTC

class times : public ::testing::Test {
protected:
  times() {
    ::setenv("TZ", "UTC", 1);
    ::tzset();
  }
};

} // namespace

TEST_F(times, have_ages_as_exact_as_people_need) {
  EXPECT_EQ(age_of(0, now), "-");
  EXPECT_EQ(age_of(now + 5, now), "0 s");
  EXPECT_EQ(age_of(now - 59, now), "59 s");
  EXPECT_EQ(age_of(now - 3599, now), "59 min");
  EXPECT_EQ(age_of(now - 47 * 3600, now), "47 h");
  EXPECT_EQ(age_of(now - 3 * 86400, now), "3 days");
  EXPECT_EQ(age_of(now - 100 * 86400, now), "3 months");
}

TEST_F(times, say_how_far_they_are) {
  EXPECT_EQ(readable_time(now - 240, now), "2025-12-22 23:56 (4 min ago)");
  EXPECT_EQ(readable_time(now + 10 * 86400, now), "2026-01-02 00:00 (in 10 days)");
}

TEST_F(times, of_answers_are_readable_and_nothing_else_changes) {
  auto answer = boost::json::parse(
      R"({"at": 1766447999, "revision": 1766447999, "since": 0, "life_s": 3600, "time": "12:00",
          "members": [{"certificate_expires": 1766448060}]})");
  make_times_readable(answer, now);
  EXPECT_EQ(answer, boost::json::parse(R"json(
      {"at": "2025-12-22 23:59 (1 s ago)", "revision": 1766447999, "since": 0, "life_s": 3600,
       "time": "12:00", "members": [{"certificate_expires": "2025-12-23 00:01 (in 1 min)"}]})json"));
}

} // namespace custos::cli::times_tests
