#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"

#include <gmock/gmock.h>

namespace custos::text {

namespace {

using namespace std::string_view_literals;
using ::testing::HasSubstr;

/// "Zoë, € and 𝄞" and a line end of Windows: characters of one to four octets.
constexpr auto utf8 = "Zo\xC3\xAB \xE2\x82\xAC \xF0\x9D\x84\x9E\r\n"sv;
constexpr auto little_endian = "\xFF\xFEZ\0o\0\xEB\0 \0\xAC\x20 \0\x34\xD8\x1E\xDD\r\0\n\0"sv;
constexpr auto big_endian = "\xFE\xFF\0Z\0o\0\xEB\0 \x20\xAC\0 \xD8\x34\xDD\x1E\0\r\0\n"sv;

std::string refusal(std::string_view saved) {
  const auto text = to_utf8(saved);
  EXPECT_FALSE(text.ok());
  return text ? "" : text.failure().message;
}

std::string complaint(std::string_view text) {
  const auto checked = check_utf8(text);
  EXPECT_FALSE(checked.ok());
  return checked ? "" : checked.failure().message;
}

} // namespace

TEST(saved_text, is_the_same_however_it_was_saved) {
  EXPECT_EQ(to_utf8(utf8)->view(), utf8);
  EXPECT_EQ(to_utf8("\xEF\xBB\xBF" + std::string(utf8))->view(), utf8);
  EXPECT_EQ(to_utf8(little_endian)->view(), utf8);
  EXPECT_EQ(to_utf8(big_endian)->view(), utf8);
  for (const auto mark : {"\xEF\xBB\xBF"sv, "\xFF\xFE"sv, "\xFE\xFF"sv, ""sv})
    EXPECT_TRUE(to_utf8(mark)->empty());
}

TEST(saved_text, without_a_mark_stays_as_it_is) {
  for (const auto octets :
       {"\x30\x82\x01\0\xFF\xFE"sv, "Zo\xEB"sv, "Z\0o\0"sv, "\xFF"sv, "\xEF\xBB"sv})
    EXPECT_EQ(to_utf8(octets)->view(), octets);
}

TEST(saved_text, is_refused_where_utf16_was_cut_or_damaged) {
  EXPECT_THAT(refusal("\xFF\xFE\n\0a\0\n\0b"sv),
              HasSubstr("line 3: expected UTF-16; the text ends"));
  EXPECT_THAT(refusal("\xFF\xFE\n\0\x34\xD8"sv), HasSubstr("line 2: expected UTF-16; half"));
  EXPECT_THAT(refusal("\xFF\xFE\x34\xD8z\0"sv), HasSubstr("line 1: expected UTF-16; half"));
  EXPECT_THAT(refusal("\xFE\xFF\xDD\x1E\0z"sv), HasSubstr("line 1: expected UTF-16; half"));
}

TEST(saved_text, ends_a_line_in_its_own_encoding) {
  EXPECT_TRUE(ends_line("a\n"));
  EXPECT_TRUE(ends_line("\xEF\xBB\xBF\n"));
  EXPECT_TRUE(ends_line("\xFF\xFE\n\0"sv));
  EXPECT_TRUE(ends_line("\xFE\xFF\0\n"sv));
  EXPECT_FALSE(ends_line("\xFF\xFE\n"sv)) << "half of it";
  EXPECT_FALSE(ends_line("\xFF\xFE\0\n"sv)) << "U+0A00";
  EXPECT_FALSE(ends_line("\xFF\xFE"sv));
  EXPECT_FALSE(ends_line(""));
}

TEST(utf8_check, names_the_line_and_the_cause) {
  EXPECT_TRUE(check_utf8(utf8).ok());
  EXPECT_TRUE(check_utf8("").ok());
  EXPECT_THAT(complaint("a\nb\nZo\xEB\nc"), HasSubstr("line 3: expected UTF-8; this line is in"));
  EXPECT_THAT(complaint("a\n\xC3\n\xAB"), HasSubstr("line 2: "));
  EXPECT_THAT(complaint("a\n\xC3"), HasSubstr("line 2: "));
  EXPECT_THAT(complaint("{\0\n\0"sv),
              HasSubstr("line 1: expected UTF-8; there is a NUL character"));
}

TEST(pattern, stands_for_names) {
  struct row {
    const char* text;
    const char* pattern;
    bool matches;
  };
  for (const auto& r : std::vector<row>{{"web-1", "web-*", true},
                                        {"web-", "web-*", true},
                                        {"web", "web-*", false},
                                        {"xweb-1", "web-*", false},
                                        {"web-1", "*", true},
                                        {"", "*", true},
                                        {"", "**", true},
                                        {"a", "", false},
                                        {"", "", true},
                                        {"web-1", "web-1", true},
                                        {"web-1.example", "*.example", true},
                                        {"web-1.example.org", "*.example", false},
                                        {"a-b-c", "a*b*c", true},
                                        {"a-c-b", "a*b*c", false},
                                        {"aab", "*ab", true},
                                        {"abcabd", "*ab?", false},
                                        {"WEB-1", "web-*", false}})
    EXPECT_EQ(matches_pattern(r.text, r.pattern), r.matches) << r.text << " " << r.pattern;
}

TEST(pattern, costs_no_more_than_text_times_pattern) {
  const std::string text(128, 'a');
  std::string pattern;
  for (int i = 0; i < 63; ++i)
    pattern += "a*";
  EXPECT_FALSE(matches_pattern(text, pattern + "b"));
}

TEST(text, lower_case_changes_only_ascii_letters) {
  EXPECT_EQ(lower_case("@AZ[az-\xC3\x84"), "@az[az-\xC3\x84");
}

TEST(text, lower_hex_has_the_exact_length_and_no_capitals) {
  EXPECT_TRUE(is_lower_hex("09af", 4));
  EXPECT_FALSE(is_lower_hex("09af", 3));
  EXPECT_FALSE(is_lower_hex("09aF", 4));
  EXPECT_FALSE(is_lower_hex("09a\0"sv, 4));
}

TEST(text, trimming_removes_padding_at_both_ends) {
  EXPECT_EQ(trimmed(" \ta b\t ", " \t"), "a b");
  EXPECT_EQ(trimmed("a", " "), "a");
  EXPECT_EQ(trimmed("  ", " "), "");
  EXPECT_EQ(trimmed("", " "), "");
}

TEST(text, joining_puts_separators_between_items) {
  EXPECT_EQ(joined(std::vector<std::string>{}), "");
  EXPECT_EQ(joined(std::vector<std::string>{"", "a", "b"}), "a, b");
  EXPECT_EQ(joined(std::vector{1, 2}, "|", [](int n) { return std::to_string(n); }), "1|2");
}

TEST(text, only_an_ipv6_address_gets_brackets_before_its_port) {
  EXPECT_EQ(host_and_port("example.org", 443), "example.org:443");
  EXPECT_EQ(host_and_port("2001:db8::1", 443), "[2001:db8::1]:443");
}

} // namespace custos::text
