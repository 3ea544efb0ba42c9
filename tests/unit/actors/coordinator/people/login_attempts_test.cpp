#include "actors/coordinator/people/login_attempts.hpp"

#include <functional>
#include <gtest/gtest.h>

namespace custos::coordinator::login_attempts_tests {

namespace {

constexpr std::int64_t now = 1'750'000'000;
constexpr std::int64_t hour_s = 3600;
const std::string office = "192.0.2.7:40000";

struct guess {
  std::string user;
  std::string remote;
};

/// An attacker who tries `each_s` guesses every second from `since` on, whatever the answer: how
/// many are judged within `seconds`.
std::size_t judged(login_attempts& tries, std::int64_t since, std::int64_t seconds,
                   std::size_t each_s, const std::function<guess(std::size_t)>& next) {
  std::size_t out = 0;
  std::size_t tried = 0;
  for (auto at = since; at < since + seconds; ++at)
    for (std::size_t i = 0; i < each_s; ++i) {
      const auto one = next(tried++);
      if (tries.wait_s(one.user, one.remote, at) > 0)
        continue;
      tries.failed(one.user, one.remote, at);
      ++out;
    }
  return out;
}

std::string address(std::size_t i) {
  return "10." + std::to_string(i / 65536 % 256) + "." + std::to_string(i / 256 % 256) + "." +
         std::to_string(i % 256) + ":1";
}

} // namespace

TEST(login_attempts, wait_longer_each_time) {
  login_attempts tries;
  for (unsigned i = 0; i <= free_failures_of_user; ++i) {
    EXPECT_EQ(tries.wait_s("alice", office, now), 0) << i;
    tries.failed("alice", office, now);
  }
  EXPECT_EQ(tries.wait_s("alice", office, now), 1);
  EXPECT_EQ(tries.wait_s("alice", "198.51.100.1:1", now), 1) << "from wherever";
  EXPECT_EQ(tries.wait_s("bob", office, now), 0);
  EXPECT_EQ(tries.wait_s("alice", office, now + 1), 0);
  tries.failed("alice", office, now + 1);
  EXPECT_EQ(tries.wait_s("alice", office, now + 1), 2);
  EXPECT_EQ(tries.wait_s("alice", office, now + 1 + hour_s), 0);
  tries.failed("alice", office, now + 2 + hour_s);
  EXPECT_EQ(tries.wait_s("alice", office, now + 2 + hour_s), 0) << "an hour later it is forgotten";
}

TEST(login_attempts, let_users_in_where_they_usually_log_in) {
  login_attempts tries;
  tries.succeeded("alice", office, now);
  // Whoever is at the office guesses as others, the rest of the world as her.
  const auto everybody = [](std::size_t i) {
    return i % 2 == 0 ? guess{"user" + std::to_string(i % 100), office}
                      : guess{"alice", address(i)};
  };
  judged(tries, now, 2 * hour_s, 10, everybody);
  const auto last = now + 2 * hour_s - 1;
  EXPECT_EQ(tries.wait_s("alice", "192.0.2.7:50000", last), 0);
  EXPECT_GT(tries.wait_s("bob", office, last), 0) << "he never logged in there";
  EXPECT_GT(tries.wait_s("alice", "192.0.2.8:1", last), 0) << "nor she there";
  const auto month_later = now + usual_address_s;
  judged(tries, month_later, 60, 10, everybody);
  EXPECT_EQ(tries.wait_s("alice", office, month_later), 0);
  EXPECT_GT(tries.wait_s("alice", office, month_later + 1), 0) << "it is not usual any more";
}

TEST(login_attempts, many_passwords_for_one_user_are_slow) {
  const auto alice_from = [](const std::function<std::string(std::size_t)>& remote) {
    return [remote](std::size_t i) { return guess{"alice", remote(i)}; };
  };
  login_attempts one_address;
  EXPECT_LE(judged(one_address, now, hour_s, 10, alice_from([](std::size_t) { return office; })),
            40U);
  login_attempts many_addresses;
  EXPECT_LE(judged(many_addresses, now, hour_s, 10, alice_from(address)), 135U);
  // Where she usually logs in there are a few more, whether or not she logs in meanwhile.
  login_attempts usual_address;
  usual_address.succeeded("alice", office, now);
  std::size_t guesses = 0;
  for (auto at = now; at < now + hour_s; at += 60) {
    guesses += judged(usual_address, at, 60, 10, alice_from([](std::size_t) { return office; }));
    usual_address.succeeded("alice", office, at + 59);
  }
  EXPECT_LE(guesses, 40U + 2 * free_failures_of_user);
}

TEST(login_attempts, one_password_for_many_users_is_slow) {
  const auto user = [](std::size_t i) { return "user" + std::to_string(i); };
  login_attempts one_address;
  const auto from_office = [&user](std::size_t i) { return guess{user(i), office}; };
  EXPECT_LE(judged(one_address, now, hour_s, 10, from_office), 40U);
  one_address.succeeded("mallory", office, now + hour_s);
  EXPECT_LE(judged(one_address, now + hour_s, hour_s, 10, from_office), 5U)
      << "an account of their own does not help";
  login_attempts many_addresses;
  EXPECT_LE(judged(many_addresses, now, hour_s, 10,
                   [&user](std::size_t i) {
                     return guess{user(i), address(i)};
                   }),
            free_failures_of_all + static_cast<unsigned>(hour_s))
      << "one scrypt a second";
  // Of users who log in at the office each has a few tries there, for whoever they are.
  login_attempts colleagues;
  for (std::size_t i = 0; i < 50; ++i)
    colleagues.succeeded(user(i), office, now);
  EXPECT_LE(judged(colleagues, now, hour_s, 10,
                   [&user](std::size_t i) {
                     return guess{user(i % 50), office};
                   }),
            50 * free_failures_of_user + 40U);
}

TEST(login_attempts, count_what_one_party_has_as_one_address) {
  const auto waits = [](const std::string& failing, const std::string& other) {
    login_attempts tries;
    for (unsigned i = 0; i <= free_failures_of_address; ++i)
      tries.failed("user" + std::to_string(i), failing, now);
    return tries.wait_s("alice", other, now) > 0;
  };
  EXPECT_TRUE(waits("192.0.2.7:1", "192.0.2.7:2"));
  EXPECT_FALSE(waits("192.0.2.7:1", "192.0.2.8:1"));
  EXPECT_TRUE(waits("2001:db8:1:2:3:4:5:6:1", "2001:db8:1:2::1:1")) << "the same /64";
  EXPECT_FALSE(waits("2001:db8:1:2::1:1", "2001:db8:1:3::1:1"));
  EXPECT_TRUE(waits("::ffff:192.0.2.7:1", "192.0.2.7:1")) << "an IPv4 address of a socket for both";
  EXPECT_FALSE(waits("::ffff:192.0.2.7:1", "::ffff:192.0.2.8:1"));
  EXPECT_TRUE(waits("fe80::1%eth0:1", "fe80::2%eth0:1"));
}

TEST(login_attempts, remember_no_more_than_they_may) {
  login_attempts tries;
  for (unsigned i = 0; i <= free_failures_of_user; ++i)
    tries.failed("alice", office, now + 1);
  for (std::size_t i = 0; i < remembered_attempts_max / 2 + 100; ++i)
    tries.failed("user" + std::to_string(i), address(i), now);
  EXPECT_EQ(tries.wait_s("alice", office, now + 1), 1) << "the oldest go first";
  // Somebody with an account and a large network takes no room from others.
  tries.succeeded("bob", office, now);
  for (std::size_t i = 0; i < 2 * usual_addresses_max; ++i)
    tries.succeeded("mallory", address(i), now + 1);
  for (unsigned i = 0; i <= free_failures_of_address; ++i)
    tries.failed("user" + std::to_string(i), office, now + 2);
  EXPECT_EQ(tries.wait_s("bob", office, now + 2), 0);
}

} // namespace custos::coordinator::login_attempts_tests
