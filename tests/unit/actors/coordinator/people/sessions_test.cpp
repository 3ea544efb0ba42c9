#include "actors/coordinator/people/sessions.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator::sessions_tests {

namespace {

constexpr std::int64_t now = 1'750'000'000;

} // namespace

TEST(sessions, live_while_they_are_used_and_no_longer_than_their_life) {
  session_table table({60, 200, 10, 10});
  const auto id = table.open("alice", now).value();
  EXPECT_EQ(id.size(), 64U);
  for (const auto at : {now + 59, now + 118, now + 177}) {
    const auto found = table.use(id, at);
    ASSERT_TRUE(found) << at;
    EXPECT_EQ(found->user, "alice");
    EXPECT_EQ(found->created, now);
  }
  EXPECT_FALSE(table.use(id, now + 200)) << "its life is over";
  const auto idle = table.open("alice", now).value();
  EXPECT_FALSE(table.use(idle, now + 60));
  EXPECT_FALSE(table.use(idle, now)) << "what has ended stays ended";
  EXPECT_FALSE(table.use("", now));
}

TEST(sessions, end_when_told) {
  session_table table;
  const auto one = table.open("alice", now).value();
  const auto two = table.open("alice", now).value();
  const auto other = table.open("bob", now).value();
  EXPECT_TRUE(table.close(one));
  EXPECT_FALSE(table.close(one));
  EXPECT_FALSE(table.use(one, now));
  EXPECT_TRUE(table.use(two, now));
  table.close_all("alice");
  EXPECT_FALSE(table.use(two, now));
  EXPECT_TRUE(table.use(other, now));
}

TEST(sessions, are_bounded_for_a_user_and_in_all) {
  session_table table({600, 6000, 2, 3});
  const auto first = table.open("alice", now).value();
  const auto second = table.open("alice", now + 1).value();
  EXPECT_TRUE(table.use(first, now + 2));
  const auto third = table.open("alice", now + 3).value();
  EXPECT_TRUE(table.use(first, now + 4));
  EXPECT_FALSE(table.use(second, now + 4)) << "idle for longest";
  EXPECT_TRUE(table.use(third, now + 4));
  ASSERT_TRUE(table.open("bob", now + 4).ok());
  const auto refused = table.open("carol", now + 4);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.failure().code, errc::overloaded);
  EXPECT_TRUE(table.open("carol", now + 700).ok()) << "those that ended make room";
  EXPECT_EQ(table.size(), 1U);
}

} // namespace custos::coordinator::sessions_tests
