#include "messages/protocol/key_list.hpp"

#include <gtest/gtest.h>

namespace custos::protocol {

namespace {

constexpr std::int64_t listed_at = 1'800'000'000;
constexpr std::int64_t one_day = 86400;

accepted_key use_of_ann(std::int64_t at) {
  const std::string id(64, 'a');
  return {.name = accepted_key_name("ann", id), .owner = "ann", .key_id = id, .used = at};
}

} // namespace

TEST(accepted_keys, are_collected_only_by_an_open_list) {
  config_snapshot config;
  const auto collected = after_use(use_of_ann(listed_at), config).value_or(accepted_key());
  EXPECT_EQ(collected.since, listed_at);
  EXPECT_TRUE(collected.by.empty());
  config.key_policies["policy"] = {.closed = true};
  EXPECT_FALSE(after_use(use_of_ann(listed_at), config));
}

TEST(accepted_keys, are_not_collected_after_their_withdrawal) {
  const auto use = use_of_ann(listed_at);
  for (const auto& ended : {withdrawal{"ann", 1}, withdrawal{"ann", 0, {use.key_id}}}) {
    config_snapshot config;
    config.withdrawals["ann"] = ended;
    EXPECT_FALSE(after_use(use, config));
  }
}

TEST(accepted_keys, store_a_use_once_an_hour_and_keep_their_maker) {
  config_snapshot config;
  auto key = use_of_ann(listed_at);
  key.by = "admin";
  config.accepted_keys[key.name] = key;
  EXPECT_FALSE(after_use(use_of_ann(listed_at + 3599), config));
  for (const auto at : {listed_at + 3600, listed_at - one_day}) { // A clock may have been ahead.
    key.used = at;
    EXPECT_EQ(after_use(use_of_ann(at), config), key);
  }
}

TEST(accepted_keys, lapse_unless_they_are_a_coordinators) {
  auto key = use_of_ann(listed_at);
  const key_policy policy{.lapse_days = 90};
  EXPECT_FALSE(has_lapsed(key, policy, listed_at + 90 * one_day + 3600));
  EXPECT_TRUE(has_lapsed(key, policy, listed_at + 91 * one_day));
  EXPECT_FALSE(has_lapsed(key, {}, listed_at + 9000 * one_day));
  key.owner = coordinator_owner;
  EXPECT_FALSE(has_lapsed(key, policy, listed_at + 91 * one_day));
}

TEST(accepted_keys, are_not_unlocked_by_a_clock_that_was_ahead) {
  EXPECT_TRUE(is_unlocked_until(listed_at + unlocked_s, listed_at));
  EXPECT_FALSE(is_unlocked_until(listed_at, listed_at));
  EXPECT_FALSE(is_unlocked_until(listed_at + one_day, listed_at));
}

} // namespace custos::protocol
