#include "adapters/text/printable.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::text {

namespace {

using namespace std::string_view_literals;

TEST(printable_test, keeps_ordinary_text) {
  for (const auto text : {""sv, "web-1 \\EFI\\debian \"a\" ~"sv, "Zoë € 𝄞 שלום\u00a0"sv})
    EXPECT_EQ(printable(text), text);
}

TEST(printable_test, escapes_c0_controls_and_del) {
  EXPECT_EQ(printable("a\0\a\b\t\n\r\x1b[2J\x1f\x7f"sv),
            R"(a\x00\x07\x08\x09\x0a\x0d\x1b[2J\x1f\x7f)");
}

TEST(printable_test, escapes_c1_controls) {
  EXPECT_EQ(printable("\xC2\x80\xC2\x9B"
                      "2J\xC2\x9F"),
            "\\u0080\\u009b2J\\u009f");
}

TEST(printable_test, escapes_bidirectional_controls_and_line_separators) {
  EXPECT_EQ(printable("\u061c\u200e\u200f\u2028\u2029\u202a\u202c\u202e\u202c\u2066\u2069"),
            "\\u061c\\u200e\\u200f\\u2028\\u2029\\u202a\\u202c\\u202e\\u202c\\u2066\\u2069");
}

TEST(printable_test, escapes_each_byte_that_is_not_utf8) {
  EXPECT_EQ(printable("\x9B[m"), R"(\x9b[m)");
  EXPECT_EQ(printable("\xC0\x9B"), R"(\xc0\x9b)");                 // overlong
  EXPECT_EQ(printable("\xED\xA0\x80"), R"(\xed\xa0\x80)");         // a surrogate
  EXPECT_EQ(printable("\xF4\x90\x80\x80"), R"(\xf4\x90\x80\x80)"); // above U+10FFFF
  EXPECT_EQ(printable("\xE2\x82"), R"(\xe2\x82)");                 // cut short
  EXPECT_EQ(printable("\xE2z\xC3\x1Bë"), R"(\xe2z\xc3\x1bë)");
}

TEST(printable_test, cuts_between_characters_and_escapes) {
  EXPECT_EQ(printable("abc", 3), "abc");
  EXPECT_EQ(printable("abcd", 3), "abc...");
  EXPECT_EQ(printable("ab€", 4), "ab...");
  EXPECT_EQ(printable("ab\x1b", 5), "ab...");
}

TEST(printable_test, escapes_all_bytes_outside_ascii_on_request) {
  EXPECT_EQ(printable_ascii("ë\n~"), R"(\xc3\xab\x0a~)");
}

TEST(printable_test, keeps_line_feeds_and_tabs_on_request) {
  EXPECT_EQ(printable_lines("a\tb\r\n\x1b"), "a\tb\\x0d\n\\x1b");
}

TEST(printable_test, keeps_the_values_of_a_document) {
  const boost::json::value value{{"\x7f", "\\\xC2\x9B\n\x1b\u202e\u202cë"}};
  const auto shown = printable_document(boost::json::serialize(value));
  EXPECT_EQ(printable(shown), shown);
  EXPECT_EQ(boost::json::parse(shown), value);
  EXPECT_EQ(printable_document("[\n\"\xFF\"]"), "[\n\"\\ufffd\"]");
}

TEST(printable_test, changes_nothing_the_second_time) {
  const auto once = printable("\x1B\xFF\xC2\x9B\\x1b\n");
  EXPECT_EQ(printable(once), once);
}

} // namespace

} // namespace custos::text
