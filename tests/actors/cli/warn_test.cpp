#include "cli/warn.hpp"

#include "cli/session.hpp"
#include "tests/folders.hpp"

#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <iostream>
#include <map>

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

using file_counts = std::map<std::string, int>;

/// Counts the occurrences of `patterns` in each source file of the room, ignoring spaces, line ends
/// and comments that fill a line.
file_counts count_in_sources(const std::vector<std::string>& patterns) {
  const auto room = std::filesystem::path(test::source_folder()) / "cli";
  file_counts out;
  for (const auto& file : std::filesystem::recursive_directory_iterator(room)) {
    if (file.path().extension() != ".cpp" && file.path().extension() != ".hpp")
      continue;
    std::ifstream in(file.path());
    std::string code;
    for (std::string line; std::getline(in, line);) {
      std::erase(line, ' ');
      code += line.starts_with("//") ? "" : line;
    }
    for (const auto& pattern : patterns)
      for (auto at = code.find(pattern); at != std::string::npos; at = code.find(pattern, at + 1))
        ++out[file.path().lexically_relative(room).string()];
  }
  return out;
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

TEST(warnings, have_no_other_way_to_standard_error) {
  const file_counts expected{{"confirm.cpp", 1},                // a question
                             {"disaster/backup_secret.cpp", 2}, // the recovery secret
                             {"next_step.cpp", 1},              // the error that ends a command
                             {"session.cpp", 2},                // say(), and the help
                             {"warn.cpp", 1}};
  EXPECT_EQ(count_in_sources({"std::cerr", "std::clog", "STDERR_FILENO,", "stderr"}), expected)
      << "Print a warning with warn(), and progress with say().";
}

TEST(warnings, are_neither_labelled_elsewhere_nor_passed_to_say) {
  EXPECT_EQ(count_in_sources(
                {"\"warning:", ":warning:", "\\nwarning:", "Warning:", "WARNING", "say(warning"}),
            (file_counts{{"status_check.cpp", 1}, // the state of a Nagios plug-in
                         {"warn.cpp", 1}}));
}

} // namespace custos::cli::warn_tests
