#include "runtime/coordinator/disk_threads.hpp"

#include <gtest/gtest.h>
#include <latch>
#include <thread>

namespace custos::runtime {

TEST(disk_threads, let_only_so_many_calls_wait) {
  disk_threads threads;
  const auto disk = threads.port();
  std::latch quick(1);
  for (std::size_t i = 0; i < disk_calls_max; ++i)
    ASSERT_TRUE(disk.begin([&] { quick.wait(); }));
  EXPECT_FALSE(disk.begin([] { ADD_FAILURE() << "it was refused"; }));
  std::latch went_on(1);
  disk.go_on([&] { went_on.count_down(); });
  quick.count_down();
  went_on.wait();
  while (!disk.begin([] {}))
    std::this_thread::yield();
}

TEST(disk_threads, go_on_at_once_with_what_they_do_already) {
  disk_threads threads;
  const auto disk = threads.port();
  std::latch done(1);
  disk.go_on([&] {
    bool there = false;
    disk.go_on([&] { there = true; });
    EXPECT_TRUE(there);
    done.count_down();
  });
  done.wait();
}

TEST(disk_threads, do_nothing_more_when_stopped) {
  const auto held = std::make_shared<int>();
  {
    disk_threads threads;
    const auto disk = threads.port();
    threads.stop();
    threads.stop();
    disk.begin([held] { ADD_FAILURE() << "it was stopped"; });
    disk.go_on([held] { ADD_FAILURE() << "it was stopped"; });
  }
  EXPECT_EQ(held.use_count(), 1) << "what never ran is gone";
}

} // namespace custos::runtime
