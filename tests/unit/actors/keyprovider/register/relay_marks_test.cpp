#include "actors/keyprovider/register/relay_marks.hpp"

#include <gtest/gtest.h>

namespace custos::keyprovider {

TEST(relay_marks_test, covers_every_unconfirmed_batch_and_few_others) {
  for (std::uint64_t lag = 1; lag < 6; ++lag) {
    relay_marks marks;
    for (std::uint64_t batch = lag; batch < 100; ++batch) {
      marks.note({"a", batch, batch - lag}, 1000 + batch, 1001 + batch);
      const auto first = relay_marks(marks).take().value() - 1000;
      EXPECT_LE(first, std::max(lag, batch - lag + 1));
      EXPECT_GE(first + 2 * lag, batch);
    }
    marks.note({"a", 99, 99}, 1100, 1100);
    EXPECT_FALSE(marks.take());
  }
}

TEST(relay_marks_test, only_the_same_process_confirms_and_an_earlier_release_never_does) {
  for (const auto& sender : {sender_progress{"a", 5, 0}, sender_progress()}) {
    relay_marks marks;
    marks.note(sender, 7, 8);
    marks.note(sender, 8, 8);
    marks.note({"b", 9, 9}, 8, 9);
    EXPECT_EQ(marks.take(), 7U);
    EXPECT_FALSE(marks.take());
  }
}

} // namespace custos::keyprovider
