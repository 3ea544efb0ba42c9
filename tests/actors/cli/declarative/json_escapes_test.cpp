#include "cli/declarative/json_escapes.hpp"

#include <gtest/gtest.h>

namespace custos::declarative::json_escapes_tests {

TEST(json_escapes_test, a_pair_of_surrogates_becomes_one_escape) {
  EXPECT_EQ(with_yaml_escapes(R"({"a": "\ud83d\uDE00 \u00e4 \\ud83d\\ude00"})"),
            R"({"a": "\U0001f600 \u00e4 \\ud83d\\ude00"})");
}

TEST(json_escapes_test, yaml_stays_as_it_is) {
  EXPECT_EQ(with_yaml_escapes(R"(a: '\ud83d\ude00')"), R"(a: '\ud83d\ude00')");
}

} // namespace custos::declarative::json_escapes_tests
