#include "runtime/usage/durations.hpp"

#include <CLI/CLI.hpp>
#include <gtest/gtest.h>

namespace custos::runtime::usage {

namespace {

/// Returns the value that an option of a command gets for `typed`, or the error.
std::string duration_option_value(const std::string& option, const std::string& typed) {
  CLI::App app;
  auto* const command = app.add_subcommand("go");
  std::string value;
  command->add_option("--life-seconds", value)->check(CLI::Range(60, 604800));
  command->add_option("--days-without-node", value);
  command->add_option("--calls-per-second", value);
  add_units(app);
  try {
    app.parse(std::vector<std::string>{typed, option, "go"});
  } catch (const CLI::ParseError& e) {
    return e.what();
  }
  return value;
}

} // namespace

TEST(durations, are_read_with_units) {
  EXPECT_EQ(parse_duration("90s"), 90);
  EXPECT_EQ(parse_duration("1h30m"), 5400);
  EXPECT_EQ(parse_duration("3 days"), 3 * 86400);
  EXPECT_EQ(parse_duration("010w"), 70 * 86400);
  for (const auto* const bad :
       {"", "30", "d", "1.5h", "-1d", "1h30", "3 apples", "999999d", "99999999999999999999s"})
    EXPECT_EQ(parse_duration(bad), std::nullopt) << bad;
}

TEST(durations, are_written_in_the_largest_exact_unit) {
  EXPECT_EQ(exact_duration(0), "0 seconds");
  EXPECT_EQ(exact_duration(5400), "90 minutes");
  EXPECT_EQ(exact_duration(86400), "1 day");
}

TEST(durations, become_the_unit_of_their_option) {
  EXPECT_EQ(duration_option_value("--life-seconds", "2h"), "7200");
  EXPECT_EQ(duration_option_value("--life-seconds", "120"), "120");
  EXPECT_EQ(duration_option_value("--days-without-node", "2w"), "14");
  EXPECT_EQ(duration_option_value("--days-without-node", "default"), "default");
  EXPECT_EQ(duration_option_value("--calls-per-second", "2h"), "2h");
}

TEST(durations, are_refused_in_the_words_that_were_typed) {
  EXPECT_EQ(duration_option_value("--life-seconds", "30d"),
            "--life-seconds: 30d is out of range: expected 1 minute to 7 days");
  EXPECT_EQ(duration_option_value("--days-without-node", "36h"),
            "--days-without-node: 36h is not a whole number of days");
}

} // namespace custos::runtime::usage
