#include "bench/load/compare.hpp"

#include "tests/unit/bench/load/sample.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace custos::load::compare_tests {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

/// A run of a closed loop in which every operation took as long.
run_result steady(std::uint64_t count, std::chrono::microseconds latency,
                  std::uint64_t failed = 0) {
  run_result r;
  r.mix = "attest";
  r.seconds = 10;
  r.hosts = 64;
  r.operations["attest"].latency.add_at(histogram::index_of(latency), count);
  if (failed > 0)
    r.operations["attest"].errors["timeout"] = failed;
  r.servers = {{1, 5, {1024, 1024, 10240}, false}};
  return r;
}

comparison compared(const run_result& a, const run_result& b, std::optional<double> fail_above) {
  auto c = compare(a, b, fail_above);
  EXPECT_TRUE(c.ok()) << c.failure().message;
  return *std::move(c);
}

TEST(load_compare, the_same_is_the_same) {
  const auto c = compared(sample_result(), sample_result(), 0);
  EXPECT_FALSE(c.failed);
  EXPECT_THAT(c.text, AllOf(HasSubstr("No judged figure changed by more than 5 %."),
                            HasSubstr("Passed"), Not(HasSubstr("Note"))));
}

TEST(load_compare, says_what_got_better_and_worse) {
  const auto c = compared(steady(10'000, 1ms), steady(12'000, 2ms), std::nullopt);
  EXPECT_FALSE(c.failed);
  EXPECT_THAT(c.text,
              AllOf(HasSubstr("attest a second                1,000  1,200   1.20  better\n"),
                    HasSubstr("Better: attest a second +20 %, servers' µs for an operation -17 %."),
                    HasSubstr("Worse: attest p50 ms +100 %, attest p99 ms +100 %."),
                    Not(HasSubstr("Failed")), Not(HasSubstr("Passed"))));
}

TEST(load_compare, fails_above_what_is_allowed) {
  const auto before = steady(10'000, 1000us);
  EXPECT_FALSE(compared(before, steady(9'100, 1090us), 10).failed);
  const auto fewer = compared(before, steady(8'900, 1000us), 10);
  EXPECT_TRUE(fewer.failed);
  EXPECT_THAT(fewer.text, HasSubstr("Failed: worse by more than 10 % is not allowed, and this is: "
                                    "attest a second"));
  EXPECT_TRUE(compared(before, steady(10'000, 1110us), 10).failed);
  EXPECT_TRUE(compared(before, steady(0, 1000us, 10), 99).failed);
  EXPECT_FALSE(compared(steady(8'900, 1110us), before, 0).failed); // better in everything
}

TEST(load_compare, more_failures_are_always_too_many) {
  const auto before = steady(10'000, 1ms, 5);
  EXPECT_FALSE(compared(before, steady(10'000, 1ms, 14), 50).failed);
  EXPECT_TRUE(compared(before, steady(10'000, 1ms, 17), 50).failed);
}

TEST(load_compare, says_what_else_was_different) {
  auto other = sample_result();
  other.rate = 1100;
  other.hosts = 200;
  other.options["connections"] = "128";
  other.options.erase("provider");
  const auto text = compared(sample_result(), other, std::nullopt).text;
  EXPECT_THAT(text,
              AllOf(HasSubstr("Note: the rate was 550 a second before and 1,100 a second after.\n"),
                    HasSubstr("Note: the number of hosts was 100 before and 200 after.\n"),
                    HasSubstr("Note: connections was 64 before and 128 after.\n"),
                    HasSubstr("Note: provider was vault before and not given after.\n")));
}

TEST(load_compare, refuses_what_cannot_be_compared) {
  auto other = sample_result();
  other.mix = "keys";
  EXPECT_EQ(compare(sample_result(), other, {}).failure().message,
            "expected two results of the same mix, these are of day and keys");
  other = sample_result();
  other.loop = loop_kind::closed;
  EXPECT_THAT(compare(sample_result(), other, {}).failure().message,
              HasSubstr("the first is of an open loop, the second of a closed one"));
  EXPECT_THAT(compare({}, {}, {}).failure().message, HasSubstr("runs that took some time"));
}

} // namespace
} // namespace custos::load::compare_tests
