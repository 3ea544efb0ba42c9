#include "messages/checks.hpp"

#include <gtest/gtest.h>

namespace custos {

TEST(check_table, a_refusal_by_a_clock_or_the_state_of_a_node_does_not_last) {
  for (const auto* const name :
       {"", "ak-certificate", "gate-token", "gate-binding", "gate-boot", "gate-rate", "gate-image",
        "services-disabled", "ticket-expired", "ticket-replayed", "cluster-joining"})
    EXPECT_FALSE(about_check(name).is_lasting) << name;
  for (const auto* const name : {"base-image", "gate-host", "gate-access", "key-revoked", "clock"})
    EXPECT_TRUE(about_check(name).is_lasting) << name;
}

TEST(check_table, a_check_of_a_later_release_gets_the_traits_of_its_family) {
  EXPECT_FALSE(about_check("cluster-new").is_lasting);
  EXPECT_FALSE(about_check("ticket-new").is_lasting);
  EXPECT_EQ(about_check("gate-new").concerns, concern::gate);
  EXPECT_TRUE(about_check("gate-new").is_lasting);
  EXPECT_TRUE(about_check("new").is_lasting);
  EXPECT_EQ(about_check("new").remedy, check_remedy::none);
}

TEST(check_table, a_row_outranks_its_family) {
  EXPECT_EQ(about_check(checks::gate_access).concerns, concern::access_rule);
  EXPECT_EQ(about_check(checks::gate_access).remedy, check_remedy::widen_rule);
}

} // namespace custos
