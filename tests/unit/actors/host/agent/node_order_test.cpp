#include "actors/host/agent/node_order.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace custos::host {
namespace {

const node_order::time_point noon{std::chrono::hours(12)};

std::vector<std::string> order(const node_order& of, const std::vector<std::string>& urls,
                               node_order::time_point now = noon) {
  std::vector<service_node> nodes;
  for (const auto& url : urls)
    nodes.push_back({url, nullptr});
  of.arrange(nodes, now);
  std::vector<std::string> out;
  for (const auto& node : nodes)
    out.push_back(node.url);
  return out;
}

std::vector<std::string> trust(std::initializer_list<int> numbers) {
  std::vector<std::string> out;
  for (const int n : numbers)
    out.push_back("https://trust" + std::to_string(n) + ".example.org");
  return out;
}

std::string host_name(int i) {
  return "web" + std::to_string(i) + ".example.org";
}

TEST(node_order, spreads_a_fleet_evenly) {
  constexpr int hosts = 1000;
  const auto nodes = trust({1, 2, 3});
  std::map<std::string, int> first;
  std::map<std::string, int> second_after_the_first_node;
  for (int i = 0; i < hosts; ++i) {
    const auto of_host = order(node_order(host_name(i)), nodes);
    ++first[of_host[0]];
    if (of_host[0] == nodes[0])
      ++second_after_the_first_node[of_host[1]];
  }
  for (const auto& node : nodes)
    EXPECT_NEAR(first[node], hosts / 3.0, hosts / 3.0 * 0.15) << node;
  // Those who lose their node do not all go to the same one.
  EXPECT_NEAR(second_after_the_first_node[nodes[1]], first[nodes[0]] / 2.0, first[nodes[0]] * 0.15);
}

TEST(node_order, moves_only_hosts_of_the_node_that_leaves_or_comes) {
  for (int i = 0; i < 1000; ++i) {
    const node_order of(host_name(i));
    auto three = order(of, trust({3, 1, 2}));
    EXPECT_EQ(three, order(of, trust({1, 2, 3}))) << "however they are listed";
    std::erase(three, trust({2}).front());
    EXPECT_EQ(order(of, trust({1, 3})), three);
  }
}

TEST(node_order, asks_last_who_did_not_do_well_and_comes_back) {
  node_order of("host");
  const auto own = order(of, trust({1, 2, 3}));
  of.avoid(own[0], noon);
  EXPECT_EQ(order(of, own), (std::vector{own[1], own[2], own[0]}));
  of.avoid(own[1], noon + std::chrono::seconds(10));
  EXPECT_EQ(order(of, own, noon + std::chrono::seconds(10)), (std::vector{own[2], own[0], own[1]}));
  of.avoid(own[2], noon + std::chrono::seconds(10));
  of.avoid(own[0], noon + std::chrono::seconds(10));
  EXPECT_EQ(order(of, own, noon + std::chrono::seconds(10)), (std::vector{own[1], own[2], own[0]}))
      << "of all that are in trouble, the one that was least";
}

TEST(node_order, forgets_trouble) {
  node_order of("host");
  const auto own = order(of, trust({1, 2, 3}));
  of.avoid(own[0], noon);
  of.avoid(own[1], noon + std::chrono::seconds(10));
  EXPECT_EQ(order(of, own, noon + node_order::avoided_for), (std::vector{own[0], own[2], own[1]}));
  EXPECT_EQ(order(of, own, noon + 2 * node_order::avoided_for), own);
}

} // namespace
} // namespace custos::host
