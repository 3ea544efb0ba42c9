#include "cluster/replica/status.hpp"

#include "tests/unit/cluster/replica/world.hpp"

#include <gtest/gtest.h>

namespace custos::cluster::replica::test {

TEST(replica_status, names_no_leader_when_the_majority_is_gone) {
  world w;
  w.grow(3);
  ASSERT_TRUE(w.wait_for([&] { return w.converged(); }));
  const auto leader = w.leader();
  const std::string last = leader == "n3" ? "n2" : "n3";
  EXPECT_EQ(status_of(w.core(last), {}, 0).leader, leader);
  for (const auto& name : w.running())
    if (name != last)
      w.crash(name);
  EXPECT_TRUE(w.wait_for([&] { return status_of(w.core(last), {}, 0).leader.empty(); }));
}

} // namespace custos::cluster::replica::test
