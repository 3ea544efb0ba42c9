#include "actors/audit/site/lost_logs.hpp"

#include "actors/audit/chain.hpp"

#include <gtest/gtest.h>

namespace custos::audit::lost_logs_tests {
namespace {

using names = std::vector<std::string>;

/// Returns the logs that a recovery on 2027-01-15 adds to `gaps`.
names lost_after(const std::string& detail, std::vector<trail_gap> gaps = {}) {
  chain_head head;
  auto line =
      next_line({"root", "", "cluster.continue_alone", "n3", "ok", detail}, 1'800'000'000, head);
  line.pop_back();
  const auto known = gaps.size();
  EXPECT_TRUE(add_lost_logs(line, gaps).ok());
  names out;
  for (auto i = known; i < gaps.size(); ++i)
    out.push_back(gaps[i].log);
  return out;
}

TEST(lost_logs, only_a_copy_that_ended_before_the_recovery_covers_a_node) {
  EXPECT_EQ(lost_after("without the other nodes of cluster 00ff: n1 n2 n4",
                       {{"n1", gap_kind::end, "", "2027-01-14T00:00:00Z"},
                        {"n2", gap_kind::end, "", "2027-01-16T00:00:00Z"}}),
            (names{"n2", "n4"}));
}

TEST(lost_logs, a_record_of_an_earlier_release_leaves_a_gap_without_a_name) {
  EXPECT_EQ(lost_after("without the other nodes of cluster 00ff"), names{"a lost server"});
}

TEST(lost_logs, a_node_that_was_alone_loses_nothing) {
  EXPECT_EQ(lost_after("without the other nodes of cluster 00ff:"), names{});
}

} // namespace
} // namespace custos::audit::lost_logs_tests
