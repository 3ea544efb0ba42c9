#include "adapters/retry/back_off.hpp"

#include <gtest/gtest.h>

namespace custos::retry {
namespace {

using namespace std::chrono_literals;

TEST(retry_back_off, doubles_up_to_the_longest_delay) {
  std::uint32_t failures = 0;
  for (const auto expected : {100, 100, 200, 400, 800, 1000, 1000})
    EXPECT_EQ(back_off(failures++, 100ms, 1000ms).count(), expected);
}

TEST(retry_back_off, does_not_overflow_after_many_failures) {
  EXPECT_EQ(back_off(UINT32_MAX, 1U, 300U), 300U);
}

TEST(retry_back_off, limits_the_first_delay_too) {
  EXPECT_EQ(back_off(1, 5, 3), 3);
}

TEST(retry_jitter, reaches_half_and_all_of_the_delay) {
  EXPECT_EQ(jittered(200ms, 0).count(), 100);
  EXPECT_EQ(jittered(200ms, 100).count(), 200);
  EXPECT_EQ(jittered(200ms, 101).count(), 100);
  EXPECT_EQ(jittered(5ms, 3).count(), 5);
  EXPECT_EQ(jittered(0ms, UINT64_MAX).count(), 0);
}

TEST(retry_jitter, stays_between_half_and_all_of_the_delay) {
  for (std::uint64_t random = 0; random < 1000; ++random) {
    const auto delay = jittered(1000ms, UINT64_MAX - random * 7919);
    EXPECT_GE(delay.count(), 500);
    EXPECT_LE(delay.count(), 1000);
  }
}

} // namespace
} // namespace custos::retry
