#include "actors/coordinator/people/issuer_keys.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator::issuer_keys_tests {

namespace {

constexpr std::int64_t now = 1'750'000'000;

token_keys named(const std::string& kid) {
  return {{kid, crypto::key(), "ES256"}};
}

error away() {
  return make_error(errc::unavailable, "nobody answers");
}

} // namespace

TEST(issuer_keys, are_read_again_sooner_after_a_failure) {
  issuer_keys keys;
  for (const std::int64_t next : {5, 10, 20, 40, 80, 160, 300, 300}) {
    ASSERT_TRUE(keys.begin(now));
    EXPECT_FALSE(keys.begin(now)) << "one at a time";
    EXPECT_EQ(keys.end(away(), now), next);
    EXPECT_FALSE(keys.can_judge("one", now));
  }
  ASSERT_TRUE(keys.begin(now));
  EXPECT_EQ(keys.end(named("one"), now), key_read_interval_s);
  EXPECT_TRUE(keys.can_judge("one", now));
  ASSERT_TRUE(keys.begin(now));
  EXPECT_EQ(keys.end(away(), now), 5);
}

TEST(issuer_keys, are_read_for_tokens_once_in_a_while_whatever_strangers_send) {
  issuer_keys keys;
  keys.begin(now);
  keys.end(named("one"), now);
  int reads = 0;
  for (auto at = now; at < now + 60; ++at)
    for (int i = 0; i < 100; ++i)
      if (!keys.can_judge("stranger" + std::to_string(at) + std::to_string(i), at) &&
          keys.begin_for_token(at)) {
        ++reads;
        keys.end(named("one"), at);
      }
  EXPECT_EQ(reads, 60 / key_read_gap_s - 1);
}

TEST(issuer_keys, that_an_issuer_does_not_have_are_known_to_be_missing) {
  issuer_keys keys;
  keys.begin(now);
  EXPECT_FALSE(keys.can_judge("two", now)) << "nothing is known";
  keys.end(named("one"), now);
  EXPECT_FALSE(keys.can_judge("two", now + 1));
  EXPECT_FALSE(keys.begin_for_token(now + 1)) << "too soon";
  EXPECT_EQ(keys.retry_after_s(now + 1), 4);
  EXPECT_FALSE(keys.can_judge("two", now + 5));
  ASSERT_TRUE(keys.begin_for_token(now + 5));
  EXPECT_EQ(keys.retry_after_s(now + 5), 1);
  // Sent, perhaps, before this one was published.
  EXPECT_FALSE(keys.can_judge("three", now + 5));
  keys.end(named("one"), now + 6);
  EXPECT_TRUE(keys.can_judge("two", now + 6)) << "it is refused";
  EXPECT_FALSE(keys.can_judge("three", now + 6));
  EXPECT_FALSE(keys.can_judge("two", now + 70)) << "it may have come since";
  EXPECT_TRUE(keys.can_judge("", now + 70)) << "no read brings a key without a name";
}

TEST(issuer_keys, that_could_not_be_read_for_a_day_are_used_no_more) {
  issuer_keys keys;
  keys.begin(now);
  keys.end(named("one"), now);
  keys.begin(now + keys_age_s_max);
  keys.end(away(), now + keys_age_s_max);
  EXPECT_TRUE(keys.known());
  keys.begin(now + keys_age_s_max + 1);
  keys.end(away(), now + keys_age_s_max + 1);
  EXPECT_FALSE(keys.known());
}

TEST(issuer_keys, are_read_for_tokens_though_the_clock_was_set_back) {
  issuer_keys keys;
  keys.begin(now);
  keys.end(named("one"), now);
  EXPECT_FALSE(keys.can_judge("two", now - 3600));
  EXPECT_TRUE(keys.begin_for_token(now - 3600));
}

} // namespace custos::coordinator::issuer_keys_tests
