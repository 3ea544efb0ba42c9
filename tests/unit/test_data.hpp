#pragma once
// Reads files in tests/data and ../shared/data. A missing file fails the test that asked for it.

#include "messages/bytes.hpp"
#include "tests/folders.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <iterator>
#include <string>

namespace custos::test {

/// Skips the running test, or fails it if the variable CI is set. Unlike GTEST_SKIP() alone, this
/// also works in a nested function and in the initialiser of a fixture's member.
[[noreturn]] inline void end_test_without_data(const std::string& reason) {
  const char* const ci = std::getenv("CI");
  if (ci != nullptr && *ci != '\0')
    ADD_FAILURE() << reason << ", and CI must run every test";
  else
    [&reason] { GTEST_SKIP() << reason; }();
  // GoogleTest takes this exception to mean that the result has already been reported.
  throw ::testing::AssertionException(::testing::TestPartResult(
      ::testing::TestPartResult::kSkip, __FILE__, __LINE__, reason.c_str()));
}

inline const bool ends_tests_without_data = []() noexcept {
  on_missing_outside_data(end_test_without_data);
  return true;
}();

inline bytes read_data(const std::string& relative) {
  std::ifstream in(data_path(relative), std::ios::binary);
  EXPECT_TRUE(in.good()) << relative;
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

inline std::string read_text(const std::string& relative) {
  const auto content = read_data(relative);
  return std::string(as_text(content));
}

} // namespace custos::test
