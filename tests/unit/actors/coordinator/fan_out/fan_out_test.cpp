#include "actors/coordinator/fan_out/fan_out.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <set>

namespace custos::coordinator {

namespace {

using namespace std::chrono_literals;

/// Runs the rules against members that answer as the test says, in time of its own.
class fan_out_rules : public ::testing::Test {
protected:
  using clock = std::chrono::steady_clock;

  void make(std::size_t members, const std::set<std::size_t>& doubted = {}) {
    std::vector<fan_out::target> targets;
    for (std::size_t i = 0; i < members; ++i)
      targets.push_back({"h" + std::to_string(10000 + i), doubted.count(i) != 0});
    rules.emplace(
        std::move(targets), limits, [this] { return random; },
        [this](const target_outcome& o) { ++told[o.target]; }, now);
  }
  static target_outcome good() { return {"", true, 200, "{}", ""}; }
  static target_outcome silent() { return {"", false, 0, "", "cannot be reached"}; }

  struct behaviour {
    std::chrono::milliseconds after{0};
    bool dead = false;   ///< says so at once
    bool silent = false; ///< says nothing
  };
  /// Until all have an outcome; the time that took.
  std::chrono::milliseconds run(const std::function<behaviour(std::size_t)>& how) {
    const auto begin = now;
    std::multimap<fan_out::time, fan_out::attempt> answers;
    while (!rules->done()) {
      for (const auto& a : rules->due(now)) {
        const auto b = how(a.target);
        if (!b.silent && b.after <= a.timeout)
          answers.emplace(now + b.after, a);
        ++calls;
      }
      in_flight_max = std::max(in_flight_max, answers.size());
      if (rules->done())
        break;
      const auto next = rules->next();
      if (!answers.empty() && answers.begin()->first <= next) {
        const auto [at, a] = *answers.begin();
        answers.erase(answers.begin());
        now = std::max(now, at);
        rules->answered(a, how(a.target).dead ? silent() : good(), true, now);
      } else {
        EXPECT_GT(next, now) << "time must go on";
        now = std::max(now + 1ms, next);
      }
    }
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - begin);
  }

  fan_out_limits limits;
  double random = 1;
  clock::time_point now = clock::time_point(1h);
  std::optional<fan_out> rules;
  std::map<std::string, int> told;
  std::size_t calls = 0;
  std::size_t in_flight_max = 0;
};

} // namespace

TEST_F(fan_out_rules, keep_to_their_window) {
  limits.window = 3;
  make(20);
  run([](std::size_t) { return behaviour{10ms}; });
  EXPECT_EQ(in_flight_max, 3U);
  EXPECT_EQ(calls, 20U);
  EXPECT_EQ(rules->take().size(), 20U);
}

TEST_F(fan_out_rules, hold_nobody_up_for_dead_and_slow_members) {
  limits.insists = true;
  make(2000);
  const auto took = run([](std::size_t i) {
    if (i % 20 == 0)
      return behaviour{0ms, false, true};
    return i % 20 == 1 ? behaviour{2s} : behaviour{20ms};
  });
  EXPECT_LE(took, limits.member + 3s);
  const auto all = rules->take();
  EXPECT_EQ(std::count_if(all.begin(), all.end(), [](const auto& o) { return o.ok; }), 1900);
  EXPECT_EQ(told.size(), 2000U);
  EXPECT_TRUE(std::all_of(told.begin(), told.end(), [](const auto& t) { return t.second == 1; }));
}

TEST_F(fan_out_rules, call_no_faster_than_a_bottleneck_of_all_lets_answers_through) {
  make(2000);
  std::map<std::size_t, std::chrono::milliseconds> waits;
  auto free_at = now; // one processor does all handshakes, 75 a second
  run([&](std::size_t i) {
    if (!waits.contains(i)) {
      free_at = std::max(free_at, now) + 13ms;
      waits[i] = std::chrono::duration_cast<std::chrono::milliseconds>(free_at - now);
    }
    return behaviour{waits[i]};
  });
  EXPECT_EQ(std::ranges::count_if(rules->take(), &target_outcome::ok), 2000);
}

TEST_F(fan_out_rules, do_not_slow_down_for_members_that_are_all_slow_by_themselves) {
  make(2000);
  EXPECT_LE(run([](std::size_t) { return behaviour{2s}; }), 2000 * limits.place_held / 64 + 2s);
}

TEST_F(fan_out_rules, go_on_when_silence_follows_late_answers) {
  make(1000);
  fan_out::time last_called;
  const auto begin = now;
  run([&](std::size_t i) {
    if (i == 999)
      last_called = now;
    return i < 64 ? behaviour{2s} : behaviour{0ms, false, true};
  });
  EXPECT_LE(last_called - begin, 5s);
}

TEST_F(fan_out_rules, ask_doubted_members_beside_the_others) {
  std::set<std::size_t> dead;
  for (std::size_t i = 0; i < 100; ++i)
    dead.insert(i);
  make(2000, dead);
  const auto took = run([&](std::size_t i) {
    return dead.count(i) != 0 ? behaviour{0ms, false, true} : behaviour{20ms};
  });
  EXPECT_LE(took, limits.member + 1500ms) << "all dead ones begin within two rounds of places";
}

TEST_F(fan_out_rules, never_have_more_calls_open_than_allowed) {
  limits.open_max = 100;
  limits.whole = 60s;
  make(400);
  run([](std::size_t) { return behaviour{5s}; });
  EXPECT_EQ(in_flight_max, 100U);
  const auto all = rules->take();
  EXPECT_TRUE(std::all_of(all.begin(), all.end(), [](const auto& o) { return o.ok; }));
}

TEST_F(fan_out_rules, end_at_the_deadline_of_the_whole_with_an_outcome_for_each) {
  limits.window = 2;
  limits.open_max = 2;
  limits.whole = 5s;
  make(10);
  EXPECT_EQ(run([](std::size_t) { return behaviour{0ms, false, true}; }), 5s);
  const auto all = rules->take();
  ASSERT_EQ(all.size(), 10U);
  EXPECT_NE(all[9].message.find("deadline"), std::string::npos);
}

TEST_F(fan_out_rules, try_again_with_growing_pauses_until_the_time_of_the_member_is_over) {
  limits.insists = true;
  make(1);
  const auto took = run([](std::size_t) { return behaviour{0ms, true}; });
  EXPECT_LE(took, limits.member);
  // After 250, 500, 1000 and from then on 2000 ms.
  EXPECT_EQ(calls, 8U);
  EXPECT_EQ(rules->take()[0].message, "cannot be reached");
}

TEST_F(fan_out_rules, spread_repetitions_in_time) {
  limits.insists = true;
  random = 0;
  make(1);
  const auto first = rules->due(now);
  rules->answered(first.at(0), silent(), true, now);
  EXPECT_EQ(rules->next(), now + limits.pause_first / 2);
  EXPECT_TRUE(rules->blocked()) << "everybody who is left does not answer";
}

TEST_F(fan_out_rules, ignore_answers_that_come_late_or_twice) {
  limits.insists = true;
  make(2);
  const auto first = rules->due(now);
  rules->answered(first[0], silent(), true, now);
  now += 1s;
  const auto second = rules->due(now);
  ASSERT_EQ(second.size(), 1U);
  rules->answered(first[0], good(), true, now); // of the attempt that was given up
  EXPECT_TRUE(told.empty());
  rules->answered(second[0], good(), true, now);
  rules->answered(second[0], silent(), true, now);
  EXPECT_EQ(told.size(), 1U);
  EXPECT_FALSE(rules->done());
  rules->answered(first[1], good(), true, now);
  EXPECT_TRUE(rules->done());
  const auto all = rules->take();
  EXPECT_TRUE(all[0].ok && all[1].ok);
}

TEST_F(fan_out_rules, are_done_at_once_without_members) {
  make(0);
  EXPECT_TRUE(rules->done());
  EXPECT_FALSE(rules->blocked());
}

/// Whatever happens in whatever order: one outcome a member, and an end in time.
TEST_F(fan_out_rules, give_each_member_one_outcome_whatever_happens) {
  std::mt19937 dice(7); // NOLINT(cert-msc51-cpp): the same histories each time
  const auto roll = [&](std::size_t below) { return dice() % below; };
  for (int history = 0; history < 300; ++history) {
    told.clear();
    limits.insists = roll(2) == 0;
    limits.window = 1 + roll(5);
    limits.open_max = 1 + roll(10);
    limits.whole = std::chrono::milliseconds(1000 + roll(20000));
    const auto members = 1 + roll(20);
    make(members);
    const auto end = now + limits.whole;
    std::vector<fan_out::attempt> made;
    while (!rules->done()) {
      ASSERT_LE(now, end) << "history " << history;
      for (const auto& a : rules->due(now))
        made.push_back(a);
      if (roll(50) == 0)
        rules->cancel();
      for (std::size_t i = roll(4); i > 0 && !made.empty(); --i)
        rules->answered(made[roll(made.size())], roll(2) == 0 ? good() : silent(), roll(3) != 0,
                        now);
      now = std::min(now + std::chrono::milliseconds(roll(700)), end);
    }
    EXPECT_EQ(told.size(), members) << "history " << history;
    for (const auto& [id, times] : told)
      EXPECT_EQ(times, 1) << id << " in history " << history;
    const auto all = rules->take();
    EXPECT_TRUE(std::is_sorted(all.begin(), all.end(),
                               [](const auto& a, const auto& b) { return a.target < b.target; }));
  }
}

} // namespace custos::coordinator
