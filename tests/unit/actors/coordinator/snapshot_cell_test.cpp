#include "actors/coordinator/inventory/inventory.hpp"

#include <algorithm>
#include <future>
#include <gtest/gtest.h>

namespace custos::coordinator::snapshot_cell_tests {

TEST(snapshot_cell, keeps_a_version_unchanged_for_its_reader) {
  snapshot_cell<std::vector<int>> cell;
  const auto before = cell.load();
  cell.change([](std::vector<int>& next) { next.push_back(1); });
  EXPECT_TRUE(before->empty());
  EXPECT_EQ(cell.load()->size(), 1U);
}

TEST(snapshot_cell, lets_a_reader_of_the_inventory_see_only_whole_changes) {
  constexpr std::size_t pairs = 200;
  const auto known = inventory::open(rocksdb::make_memory_store()).value();
  ASSERT_TRUE(known->add_cluster({"prod", cluster_type::trusted}).ok());
  auto writer = std::async(std::launch::async, [&known] {
    for (std::size_t i = 0; i < pairs; ++i) {
      const auto number = std::to_string(i);
      std::vector<member> both{{"a" + number, "prod", "outbound", "A"},
                               {"b" + number, "prod", "outbound", "B"}};
      EXPECT_TRUE(known->add_members(std::move(both)).ok());
    }
  });
  while (writer.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    const auto seen = known->members("prod");
    ASSERT_EQ(seen.size() % 2, 0U);
    ASSERT_TRUE(std::ranges::is_sorted(seen, {}, &member::id));
  }
  EXPECT_EQ(known->outbound_host_count(), 2 * pairs);
}

} // namespace custos::coordinator::snapshot_cell_tests
