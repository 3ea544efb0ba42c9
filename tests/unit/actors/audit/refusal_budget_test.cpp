#include "actors/audit/caller_budget.hpp"

#include <gtest/gtest.h>

namespace custos::audit {
namespace {

TEST(caller_budget_test, counts_only_the_refusals_of_a_caller_who_does_not_pause) {
  caller_budget budget;
  const audit_record refused{"web-1", "", "key.decrypt", "disk", "forbidden", "quarantined"};
  for (std::uint64_t i = 0; i < records_per_caller_max + 7; ++i)
    EXPECT_EQ(budget.admits(refused), i < records_per_caller_max);
  EXPECT_TRUE(budget.admits({"web-1", "", "key.decrypt", "disk", "ok", ""}));
  EXPECT_TRUE(budget.admits({"web-2", "", "key.decrypt", "disk", "forbidden", ""}));
  EXPECT_EQ(budget.end_interval().at(0).detail, "7 more refusals, the last: quarantined");
  EXPECT_FALSE(budget.admits(refused));
  EXPECT_EQ(budget.end_interval().size(), 1U);
  EXPECT_TRUE(budget.end_interval().empty());
  EXPECT_TRUE(budget.admits(refused));
}

TEST(caller_budget_test, gives_announcements_a_budget_apart_from_attestations) {
  caller_budget budget;
  audit_record attested{"web-1", "", "attest.token", "web", "ok", "1"};
  for (std::uint64_t i = 0; i < records_per_caller_max; ++i)
    budget.admits(attested);
  EXPECT_FALSE(budget.admits(attested));
  attested.announces_boot = true;
  EXPECT_TRUE(budget.admits(attested));
}

} // namespace
} // namespace custos::audit
