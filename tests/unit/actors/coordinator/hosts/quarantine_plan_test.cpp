#include "actors/coordinator/hosts/host_objects.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::coordinator::quarantine_plan_tests {

namespace {

const protocol::host_decision by_ann{"ann", 7, "stolen"};

host_objects bound_host(bool keeps_decisions) {
  host_objects out{"h", true};
  out.binding = cluster::encode_object(host_binding{"h", bytes(32, 1)});
  out.keeps_decisions = keeps_decisions;
  return out;
}

host_quarantine written_quarantine(const protocol::config_writes& writes) {
  EXPECT_EQ(writes.at(0).kind, object_kind::quarantine);
  return cluster::decode_object<host_quarantine>(
      boost::json::parse(writes.at(0).document).as_object());
}

} // namespace

TEST(quarantine_plan, stores_who_made_it_when_and_why) {
  const auto made = written_quarantine(plan_quarantine(bound_host(true), true, true, by_ann));
  EXPECT_EQ((protocol::host_decision{made.by, made.since, made.reason}), by_ann);
  EXPECT_EQ(why_reason_is_not_kept(bound_host(true), by_ann), "");
}

TEST(quarantine_plan, sets_only_the_flag_for_earlier_nodes) {
  const auto writes = plan_quarantine(bound_host(false), true, true, by_ann);
  ASSERT_EQ(writes.size(), 1U);
  EXPECT_EQ(writes.front().kind, object_kind::host);
  EXPECT_NE(why_reason_is_not_kept(bound_host(false), by_ann), "");
}

TEST(quarantine_plan, a_second_one_changes_nothing) {
  auto known = bound_host(true);
  known.binding["quarantined"] = true;
  known.quarantine = cluster::encode_object(host_quarantine{.host = "h", .by = "bob", .since = 3});
  EXPECT_TRUE(plan_quarantine(known, true, true, by_ann).empty());
  EXPECT_NE(why_reason_is_not_kept(known, by_ann), "");
}

TEST(quarantine_plan, replaces_the_decision_of_a_mere_removal) {
  auto known = bound_host(true);
  known.binding.clear();
  known.quarantine =
      cluster::encode_object(written_quarantine(plan_removal(known, {}, {"bob", 3})));
  EXPECT_EQ(known.quarantined().by, "bob");
  EXPECT_EQ(written_quarantine(plan_quarantine(known, true, false, by_ann)).by, "ann");
}

} // namespace custos::coordinator::quarantine_plan_tests
