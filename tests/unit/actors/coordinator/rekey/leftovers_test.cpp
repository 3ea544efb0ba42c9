#include "actors/coordinator/rekey/leftovers.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator {
namespace {

TEST(rekey_leftovers, a_host_is_left_until_everything_has_moved) {
  using protocol::reported_rekey;
  protocol::host_report moved;
  moved.state = "attested";
  EXPECT_NE(rekey_problem_of(moved, 1), "") << "an earlier agent reports nothing";
  moved.rekey = reported_rekey{1};
  EXPECT_EQ(rekey_problem_of(moved, 1), "");
  EXPECT_NE(rekey_problem_of(moved, 2), "");
  EXPECT_NE(rekey_problem_of(std::nullopt, 1), "");
  for (const auto flag : {&reported_rekey::old_files, &reported_rekey::unchecked_volumes,
                          &reported_rekey::old_root_volumes, &reported_rekey::old_data_volumes}) {
    auto left = moved;
    (*left.rekey).*flag = true;
    EXPECT_NE(rekey_problem_of(left, 1), "");
  }
}

TEST(rekey_leftovers, any_node_can_keep_an_old_primary_key_alive) {
  const protocol::old_provider provider{"disk", {"old"}, true, true};
  keyprovider::node_uses clear;
  clear.registered = {{"new", 3}};
  EXPECT_EQ(rekey_problem_of(provider, {clear}), "");
  std::vector others(3, clear);
  others[0].registered["old"] = 1;
  others[1].problem = "it is away";
  others[2].has_embedded_keys = true;
  for (const auto& other : others)
    EXPECT_NE(rekey_problem_of(provider, {clear, other}), "");
}

} // namespace
} // namespace custos::coordinator
