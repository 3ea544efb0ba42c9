#include "cli/warn.hpp"

#include "cli/session.hpp"

#include <gtest/gtest.h>
#include <iostream>

namespace custos::cli::warn_tests {

namespace {

struct printed {
  std::string out, err;
};

printed printed_with_json(void (*command)(session&)) {
  global_options options;
  options.output = "json";
  session s(options);
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  command(s);
  std::cout.flush();
  return {testing::internal::GetCapturedStdout(), testing::internal::GetCapturedStderr()};
}

} // namespace

TEST(warnings, are_printed_with_json_output_while_progress_is_not) {
  const auto found = printed_with_json([](session& s) {
    s.say("progress");
    s.warn("first");
    warn("second");
  });
  EXPECT_EQ(found.out, "");
  EXPECT_EQ(found.err, "warning: first\nwarning: second\n");
}

TEST(warnings, stay_on_one_line_and_cannot_control_a_terminal) {
  const auto found = printed_with_json([](session&) { warn("a\n\x1b[2J"); });
  EXPECT_EQ(found.err, "warning: a\\x0a\\x1b[2J\n");
}

TEST(warnings, enter_the_answer_of_a_change_only_through_the_session) {
  const auto found = printed_with_json([](session& s) {
    s.remarks().change = "7";
    s.warn("first");
    s.warn("first");
    warn("second");
    s.show(boost::json::object());
  });
  EXPECT_EQ(boost::json::parse(found.out), boost::json::parse(R"({"warnings":["first"]})"));
  EXPECT_EQ(found.err, "warning: first\nwarning: second\n");
}

} // namespace custos::cli::warn_tests
