#include "bench/load/arrivals.hpp"

#include <gtest/gtest.h>

namespace custos::load::arrivals_tests {

namespace {

using namespace std::chrono_literals;
constexpr steady::time_point start{1h};

/// How many of the times are within a second.
std::size_t in_a_second(arrival_times times) {
  std::size_t out = 0;
  while (times.next() <= start + 1s)
    ++out;
  return out;
}

TEST(load_arrivals, even_times_are_the_same_time_apart) {
  arrival_times times(4, spacing::even, 1, start);
  EXPECT_EQ(times.next(), start + 250ms);
  EXPECT_EQ(times.next(), start + 500ms);
  EXPECT_EQ(times.next(), start + 750ms);
}

TEST(load_arrivals, random_times_come_at_the_rate_and_are_of_their_seed) {
  const auto count = in_a_second({10'000, spacing::poisson, 7, start});
  EXPECT_NEAR(static_cast<double>(count), 10'000, 500); // five standard deviations
  EXPECT_EQ(count, in_a_second({10'000, spacing::poisson, 7, start}));
  arrival_times one(10, spacing::poisson, 1, start);
  arrival_times other(10, spacing::poisson, 2, start);
  EXPECT_NE(one.next(), other.next());
}

/// What a coroutine does on the thread's loop, which ends with it.
template <class Body>
void on_loop(client_thread& thread, Body body) {
  asio::co_spawn(thread.loop, body(), asio::detached);
  thread.loop.run();
}

TEST(load_arrivals, a_closed_loop_starts_at_once_until_it_is_stopped) {
  client_thread thread(1s);
  pace p(thread, operation::request);
  on_loop(thread, [&]() -> task<void> {
    const auto before = steady::now();
    const auto first = co_await p.next();
    EXPECT_TRUE(first && *first >= before);
    p.stop();
    const auto last = co_await p.next();
    EXPECT_FALSE(last);
  });
}

TEST(load_arrivals, what_was_due_before_the_end_is_still_given) {
  client_thread thread(1s);
  pace p(thread, operation::request);
  on_loop(thread, [&]() -> task<void> {
    p.open({1000, spacing::even, 1, steady::now() - 100ms}); // a hundred are late already
    const auto first = co_await p.next();
    EXPECT_TRUE(first);
    p.stop();
    std::size_t more = 0;
    for (auto due = co_await p.next(); due; due = co_await p.next())
      ++more;
    EXPECT_GE(more, 98U);
    const bool past = co_await p.sleep_until(steady::now() - 1h);
    const bool future = co_await p.sleep_until(steady::now() + 1h);
    EXPECT_TRUE(past);
    EXPECT_FALSE(future);
  });
}

} // namespace

} // namespace custos::load::arrivals_tests
