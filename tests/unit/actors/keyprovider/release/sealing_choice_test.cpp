#include "actors/keyprovider/release/sealing_choice.hpp"

#include <gtest/gtest.h>

namespace custos::keyprovider {
namespace {

TEST(sealing_choice, counts_for_its_time_and_is_remembered_longer) {
  sealing_choice choice(300);
  EXPECT_FALSE(choice.remote(0));
  EXPECT_FALSE(choice.remote_at_last());
  choice.offered(true, 1000);
  EXPECT_EQ(choice.remote(1300), true);
  EXPECT_EQ(choice.remote(1301), std::nullopt);
  EXPECT_EQ(choice.remote(999), std::nullopt) << "a clock set back makes nothing younger";
  EXPECT_EQ(choice.remote_at_last(), true);
}

TEST(sealing_choice, a_refusal_outweighs_an_offer_until_encrypt_works) {
  sealing_choice choice(300);
  choice.offered(true, 1000);
  choice.refused("Permission Denied", 1010);
  EXPECT_EQ(choice.remote(1310), false);
  EXPECT_EQ(choice.refusal(), "Permission Denied");
  choice.permitted(1400);
  EXPECT_EQ(choice.remote(1400), true);
  EXPECT_EQ(choice.refusal(), "");
}

} // namespace
} // namespace custos::keyprovider
