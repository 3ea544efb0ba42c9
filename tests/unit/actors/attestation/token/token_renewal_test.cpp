#include "actors/attestation/token/token_renewal.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

class token_renewal : public testing::Test {
protected:
  static constexpr std::int64_t day = 86400;

  void add(const std::string& name, std::int64_t from_day, std::int64_t days = 90) {
    config.token_keys[name] = {name,
                               "PS256",
                               {},
                               {},
                               from_day * day,
                               (from_day + days) * day,
                               (from_day + days + 1) * day};
  }
  [[nodiscard]] token_key_renewal on(std::int64_t at) const {
    return plan_token_key_renewal(config, at * day);
  }

  config_snapshot config;
};

TEST_F(token_renewal, a_successor_takes_over_without_a_gap) {
  EXPECT_FALSE(on(84).successor);
  add("first", 0);
  EXPECT_FALSE(on(82).successor);
  EXPECT_EQ(on(84).successor.value().signs_from, 90 * day);
  EXPECT_EQ(on(84).successor.value().algorithm, "PS256");
  add("second", 90);
  EXPECT_FALSE(on(84).successor);
  EXPECT_TRUE(on(90).ended.empty());
  EXPECT_EQ(on(92).ended, std::vector<std::string>{"first"});
}

TEST_F(token_renewal, it_goes_on_after_a_wrong_date) {
  add("first", 0);
  EXPECT_EQ(on(9000).successor.value().signs_from, 9000 * day);
  add("early", 9000);
  EXPECT_TRUE(on(9000).ended.empty());
  EXPECT_EQ(on(85).successor.value().signs_from, 90 * day);
}

TEST_F(token_renewal, a_chosen_lifetime_ends) {
  add("short", 0, 5);
  EXPECT_FALSE(on(10).successor);
}

} // namespace
} // namespace custos::attestation
