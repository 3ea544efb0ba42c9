#include "actors/attestation/hosts/lost_verdicts.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {

TEST(lost_verdicts, only_a_crash_or_an_emptied_store_is_a_loss_at_the_start) {
  EXPECT_EQ(after_start(std::nullopt, false, 100).until, 0);
  EXPECT_EQ(after_start(std::nullopt, true, 100).until, 100);
  EXPECT_EQ(after_start(lost_verdicts{50, false}, true, 100).until, 50);
  EXPECT_EQ(after_start(after_start(std::nullopt, false, 50), false, 100).until, 100);
}

TEST(lost_verdicts, a_loss_does_not_stay_in_the_future) {
  EXPECT_EQ(after_start(lost_verdicts{900, false}, false, 100).until, 100);
}

TEST(lost_verdicts, a_member_that_leaves_or_is_replaced_is_a_loss_and_a_new_one_is_not) {
  const auto grown = with_members(with_members({}, {1}, 10), {3, 1, 2}, 20);
  EXPECT_EQ(grown.until, 0);
  EXPECT_EQ(with_members(grown, {1, 2}, 30).until, 30);
  EXPECT_EQ(with_members(grown, {1, 2, 4}, 30).until, 30);
}

} // namespace custos::attestation
