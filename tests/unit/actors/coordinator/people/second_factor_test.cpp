#include "actors/coordinator/people/second_factor.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator {

namespace {

result<second_factor> factor_with(std::string_view secret) {
  return second_factor_of(crypto::secret_bytes(as_bytes(secret)));
}

class second_factor_test : public testing::Test {
protected:
  bool tries(std::int64_t ahead_s) { return try_code(factor, code_at(factor, now + ahead_s), now); }

  static constexpr std::int64_t now = 1234567890;
  second_factor factor = factor_with("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ").value();
};

} // namespace

TEST_F(second_factor_test, gives_the_codes_of_rfc_6238) {
  EXPECT_EQ(code_at(factor, 59), "287082");
  EXPECT_EQ(code_at(factor, now), "005924");
  EXPECT_EQ(code_at(factor, 20000000000), "353130");
}

TEST_F(second_factor_test, accepts_each_recent_code_once) {
  EXPECT_FALSE(tries(-60));
  EXPECT_FALSE(tries(60));
  EXPECT_FALSE(try_code(factor, "", now));
  EXPECT_TRUE(tries(-30));
  EXPECT_FALSE(tries(-30));
  EXPECT_TRUE(tries(30));
  EXPECT_FALSE(tries(0));
}

TEST_F(second_factor_test, locks_after_too_many_wrong_codes_in_a_row) {
  for (const auto wrong : {wrong_codes_max - 1, wrong_codes_max}) {
    for (std::int64_t i = 0; i < wrong; ++i)
      EXPECT_FALSE(tries(600));
    EXPECT_EQ(tries(wrong < wrong_codes_max ? 0 : 30), wrong < wrong_codes_max);
  }
  EXPECT_TRUE(factor.is_locked());
}

TEST_F(second_factor_test, forgives_only_one_wrong_code_for_each_login) {
  factor.wrong_codes = wrong_codes_max - 1;
  EXPECT_TRUE(tries(0));
  EXPECT_FALSE(tries(600));
  EXPECT_FALSE(factor.is_locked());
  EXPECT_FALSE(tries(600));
  EXPECT_TRUE(factor.is_locked());
}

TEST_F(second_factor_test, takes_only_secrets_like_its_own) {
  EXPECT_TRUE(factor_with(as_text(new_second_factor().secret->reveal_secret())));
  EXPECT_FALSE(factor_with("GEZDGNBV"));
  EXPECT_FALSE(factor_with("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJ1"));
}

} // namespace custos::coordinator
