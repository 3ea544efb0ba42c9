#include "actors/coordinator/servers/cluster_view.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator {
namespace {

TEST(removed_node_test, cannot_drop_the_others_from_the_inventory) {
  std::vector<member> known;
  cluster_views views;
  for (const std::string name : {"n1", "n2", "n3"}) {
    known.push_back({name, "prod", "https://" + name, ""});
    auto& view = views[name];
    view.cluster_id = "one";
    view.node = name;
    view.current = true;
    view.members = {{"n1", "https://n1", ""}, {"n2", "https://n2", ""}};
  }
  views["n3"].committed = 1000;
  views["n3"].members = {{"n3", "https://n3", ""}};
  EXPECT_EQ(changes_of(known, views).text(), "removed n3");
  views["n3"].node = "n1";
  EXPECT_EQ(changes_of(known, views).text().find("removed n2"), std::string::npos);
}

} // namespace
} // namespace custos::coordinator
