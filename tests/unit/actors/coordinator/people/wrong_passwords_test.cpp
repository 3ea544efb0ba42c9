#include "actors/coordinator/people/wrong_passwords.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator::wrong_passwords_tests {

namespace {

constexpr std::int64_t now = 1'750'000'000;
constexpr std::int64_t day_s = 24 * 3600;

password_record record(std::uint8_t filled_with) {
  password_record out;
  out.salt = bytes(16, filled_with);
  out.hash = bytes(32, filled_with);
  return out;
}

} // namespace

TEST(wrong_passwords, are_known_for_this_user_and_this_record_only) {
  wrong_passwords refused;
  const auto kept = record(1);
  EXPECT_FALSE(refused.has("alice", kept, as_bytes("stale"), now));
  refused.add("alice", kept, as_bytes("stale"), now);
  EXPECT_TRUE(refused.has("alice", kept, as_bytes("stale"), now));
  EXPECT_FALSE(refused.has("alice", kept, as_bytes("other"), now));
  EXPECT_FALSE(refused.has("bob", kept, as_bytes("stale"), now));
  EXPECT_FALSE(refused.has("alices", kept, as_bytes("tale"), now));
  EXPECT_FALSE(refused.has("alice", record(2), as_bytes("stale"), now)) << "it was changed";
}

TEST(wrong_passwords, are_forgotten_a_day_after_the_last_time) {
  wrong_passwords refused;
  refused.add("alice", record(1), as_bytes("stale"), now);
  EXPECT_TRUE(refused.has("alice", record(1), as_bytes("stale"), now + day_s));
  EXPECT_TRUE(refused.has("alice", record(1), as_bytes("stale"), now + 2 * day_s));
  EXPECT_FALSE(refused.has("alice", record(1), as_bytes("stale"), now + 3 * day_s + 1));
}

TEST(wrong_passwords, are_no_more_than_there_is_room_for) {
  wrong_passwords refused;
  for (std::size_t i = 0; i <= wrong_passwords_max; ++i)
    refused.add("alice", record(1), as_bytes(std::to_string(i)),
                now + static_cast<std::int64_t>(i));
  const auto later = now + static_cast<std::int64_t>(wrong_passwords_max);
  EXPECT_FALSE(refused.has("alice", record(1), as_bytes("0"), later)) << "the oldest goes first";
  EXPECT_TRUE(refused.has("alice", record(1), as_bytes("1"), later));
}

} // namespace custos::coordinator::wrong_passwords_tests
