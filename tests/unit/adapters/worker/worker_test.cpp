#include "adapters/worker/worker.hpp"

#include <future>
#include <gtest/gtest.h>
#include <latch>
#include <thread>
#include <utility>

namespace custos {

constexpr std::size_t calls_max = 8;

TEST(worker_test, lets_only_so_many_calls_wait) {
  worker disk(2, calls_max);
  std::latch quick(1);
  for (std::size_t i = 0; i < calls_max; ++i)
    ASSERT_TRUE(disk.try_post([&] { quick.wait(); }));
  EXPECT_FALSE(disk.try_post([] { ADD_FAILURE() << "it was refused"; }));
  std::latch went_on(1);
  disk.dispatch([&] { went_on.count_down(); });
  quick.count_down();
  went_on.wait();
  while (!disk.try_post([] {}))
    std::this_thread::yield();
}

TEST(worker_test, dispatches_at_once_on_its_own_threads) {
  worker disk(2, calls_max);
  std::latch done(1);
  disk.dispatch([&] {
    bool there = false;
    disk.dispatch([&] { there = true; });
    EXPECT_TRUE(there);
    done.count_down();
  });
  done.wait();
}

TEST(worker_test, does_nothing_more_when_stopped) {
  const auto held = std::make_shared<int>();
  {
    worker disk(2, calls_max);
    disk.stop();
    disk.stop();
    disk.post([held] { ADD_FAILURE() << "it was stopped"; });
    disk.dispatch([held] { ADD_FAILURE() << "it was stopped"; });
  }
  EXPECT_EQ(held.use_count(), 1) << "what never ran is gone";
}

TEST(worker_test, a_call_keeps_its_place_until_it_is_answered) {
  using callback = std::function<void(result<int>)>;
  admission limit(1);
  std::vector<result<int>> answers;
  const callback done = [&](const result<int>& one) { answers.push_back(one); };
  callback reply;
  std::promise<void> has_run; // ThreadSanitizer cannot see the ordering that a latch provides.
  worker thread(1, 0, "the test");
  thread.serve(limit, done, [&](const callback& given) { reply = given; });
  const auto timer = thread.after(std::chrono::milliseconds(0), [&] { has_run.set_value(); });
  has_run.get_future().wait();
  thread.serve(limit, done, [](const callback&) { ADD_FAILURE() << "it was refused"; });
  std::exchange(reply, nullptr)(7);
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[0].failure().message, "too many calls are waiting for the test");
  EXPECT_EQ(*answers[1], 7);
  EXPECT_EQ(limit.in_flight(), 0U);
}

} // namespace custos
