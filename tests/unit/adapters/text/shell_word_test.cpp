#include "adapters/text/shell_word.hpp"

#include <gtest/gtest.h>

namespace custos::text {

namespace {

TEST(shell_word_test, leaves_ordinary_words_alone) {
  for (const auto* word : {"web-1", "a,b", "image_version=12.8+b1", "https://n1.example.org:443/"})
    EXPECT_EQ(shell_word(word), word);
}

TEST(shell_word_test, quotes_what_a_shell_would_split_or_expand) {
  for (const std::string word : {"", "a b", "a;b", ">a", "$a", "`a`", "~", "*", "#", "=ls", "ë"})
    EXPECT_EQ(shell_word(word), "'" + word + "'");
}

TEST(shell_word_test, puts_quotes_and_backslashes_outside_the_quotes) {
  EXPECT_EQ(shell_word(R"(a'b\c)"), R"('a'\''b'\\'c')");
}

TEST(shell_word_test, writes_control_characters_in_octal) {
  EXPECT_EQ(shell_word("a'\n1\xC2\x9B\xFF"), R"($'a\047\0121\302\233\377')");
}

TEST(shell_word_test, keeps_an_operand_from_being_an_option) {
  EXPECT_EQ(shell_operand("--yes"), "-- --yes");
  EXPECT_EQ(shell_operand("a b"), "'a b'");
}

} // namespace

} // namespace custos::text
