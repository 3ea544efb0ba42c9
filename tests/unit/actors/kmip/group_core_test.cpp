#include "actors/kmip/group_core.hpp"

#include <gtest/gtest.h>

namespace custos::kmip::group_core_tests {
namespace {

using namespace std::chrono_literals;

const time_point start{1h};

/// Opens the breaker of the only server not tried.
void fail_until_open(group_core& core, const std::vector<bool>& tried, time_point now) {
  for (unsigned i = 0; i < failures_max; ++i) {
    const auto t = core.choose(tried, now);
    ASSERT_TRUE(t.has_value());
    core.finished(*t, verdict::failing, now);
  }
}

TEST(group_core, spreads_load_over_servers_and_connections) {
  group_core core(2, 2);
  const std::vector<bool> none(2, false);
  const auto a = core.choose(none, start).value();
  const auto b = core.choose(none, start).value();
  const auto c = core.choose(none, start).value();
  EXPECT_EQ(a.server, 0U);
  EXPECT_EQ(b.server, 1U);
  EXPECT_EQ(c.server, 0U);
  EXPECT_NE(a.connection, c.connection);
  core.finished(b, verdict::alive, start);
  EXPECT_EQ(core.choose(none, start)->server, 1U);
}

TEST(group_core, a_server_that_failed_comes_after_one_that_did_not) {
  group_core core(2, 1);
  const std::vector<bool> none(2, false);
  core.finished(core.choose(none, start).value(), verdict::failing, start);
  EXPECT_EQ(core.choose(none, start)->server, 1U);
  EXPECT_EQ(core.choose(none, start)->server, 1U) << "health before load";
}

TEST(group_core, tried_servers_are_not_chosen) {
  group_core core(2, 1);
  EXPECT_EQ(core.choose({true, false}, start)->server, 1U);
  EXPECT_FALSE(core.choose({true, true}, start).has_value());
}

TEST(group_core, the_breaker_opens_and_lets_one_probe_pass) {
  group_core core(1, 1);
  const std::vector<bool> none(1, false);
  fail_until_open(core, none, start);
  EXPECT_FALSE(core.choose(none, start).has_value());
  EXPECT_EQ(core.retry_after_s(start), 2U);
  EXPECT_EQ(core.probe_at(), start + open_first);
  EXPECT_FALSE(core.choose_probe(start).has_value());
  const auto later = start + open_first;
  const auto probe = core.choose(none, later);
  ASSERT_TRUE(probe.has_value());
  EXPECT_TRUE(probe->probe);
  EXPECT_FALSE(core.choose(none, later).has_value()) << "one at a time";
  EXPECT_FALSE(core.choose_probe(later).has_value());
  core.finished(*probe, verdict::alive, later);
  EXPECT_FALSE(core.choose(none, later)->probe);
  EXPECT_FALSE(core.probe_at().has_value());
}

TEST(group_core, a_failed_probe_makes_the_pause_longer_up_to_a_limit) {
  group_core core(1, 1);
  const std::vector<bool> none(1, false);
  fail_until_open(core, none, start);
  auto now = start;
  std::chrono::seconds pause = open_first;
  for (int i = 0; i < 8; ++i) {
    now += pause;
    const auto probe = core.choose_probe(now);
    ASSERT_TRUE(probe.has_value()) << i;
    core.finished(*probe, verdict::failing, now);
    pause = std::min(pause * 2, open_max);
    EXPECT_EQ(core.probe_at(), now + pause);
  }
}

TEST(group_core, old_failures_do_not_prolong_the_pause) {
  group_core core(1, 1);
  const std::vector<bool> none(1, false);
  const auto early = core.choose(none, start).value();
  fail_until_open(core, none, start);
  core.finished(early, verdict::failing, start + 1s);
  EXPECT_EQ(core.probe_at(), start + open_first);
}

TEST(group_core, a_probe_that_says_nothing_may_be_repeated) {
  group_core core(1, 1);
  fail_until_open(core, {false}, start);
  const auto later = start + open_first;
  core.finished(core.choose_probe(later).value(), verdict::unknown, later);
  EXPECT_TRUE(core.choose_probe(later).has_value());
}

error of(errc code, std::string check = {}, bool retryable = false) {
  error e = make_error(code, "x");
  e.check = std::move(check);
  e.retryable = retryable;
  return e;
}

TEST(group_core, another_server_is_asked_only_when_that_does_no_harm) {
  EXPECT_TRUE(worth_another_server(of(errc::unavailable), false));
  EXPECT_TRUE(worth_another_server(of(errc::unsupported), false));
  EXPECT_TRUE(worth_another_server(of(errc::kmip_failure, "kmip-permission-denied"), false));
  EXPECT_FALSE(worth_another_server(of(errc::timeout), false));
  EXPECT_FALSE(worth_another_server(of(errc::io_failure), false));
  EXPECT_FALSE(worth_another_server(of(errc::malformed), false));
  EXPECT_FALSE(worth_another_server(of(errc::kmip_failure, "kmip-general-failure", true), false));
  EXPECT_TRUE(worth_another_server(of(errc::timeout), true));
  EXPECT_TRUE(worth_another_server(of(errc::not_found), true));
  EXPECT_TRUE(worth_another_server(of(errc::kmip_failure, "kmip-general-failure", true), true));
  EXPECT_FALSE(worth_another_server(of(errc::kmip_failure, "kmip-permission-denied"), true));
  EXPECT_FALSE(worth_another_server(of(errc::cancelled), true));
}

TEST(group_core, what_a_server_said_tells_more_than_a_network) {
  const error said = of(errc::not_found);
  const error away = of(errc::unavailable);
  EXPECT_EQ(more_telling(said, away).code, errc::not_found);
  EXPECT_EQ(more_telling(away, said).code, errc::not_found);
  EXPECT_EQ(verdict_of(said), verdict::alive);
  EXPECT_EQ(verdict_of(away), verdict::failing);
  EXPECT_EQ(verdict_of(of(errc::overloaded)), verdict::unknown);
}

} // namespace
} // namespace custos::kmip::group_core_tests
