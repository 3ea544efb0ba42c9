#include "messages/subjects.hpp"

#include <gtest/gtest.h>

namespace custos {

TEST(message_subject, ends_at_the_first_colon_with_a_space) {
  EXPECT_EQ(leading_subject("node-1: https://a:1: refused"), "node-1");
  EXPECT_EQ(leading_subject("https://a:1 is away"), "");
}

TEST(message_subject, is_removed_only_from_the_start) {
  EXPECT_EQ(without_subject("/secret: wrong", "/secret"), "wrong");
  EXPECT_EQ(without_subject("a /secret: wrong", "/secret"), "a /secret: wrong");
}

TEST(message_subject, is_added_only_if_the_message_lacks_it) {
  EXPECT_EQ(with_subject("too large", "/a"), "/a: too large");
  EXPECT_EQ(with_subject("cannot open /a", "/a"), "cannot open /a");
}

} // namespace custos
