#include "tests/unit/cluster/replica/world.hpp"

#include <gtest/gtest.h>

// A change is visible on every node that keeps up when its answer arrives. All times are simulated.
namespace custos::cluster::replica::test {

namespace {

class replica_visibility : public testing::Test {
protected:
  void SetUp() override {
    w.grow(3);
    ASSERT_EQ(w.leader(), "n1");
  }

  /// Makes a change through this node, and returns how long the answer took.
  milliseconds change_through(const std::string& node) {
    const auto began = w.now;
    last_name = "user-" + std::to_string(began);
    EXPECT_TRUE(w.applied(node, put(last_name)).ok());
    return w.now - began;
  }
  bool shows_last_change(const std::string& node) {
    return w.core(node).state().find(object_kind::principal, last_name) != nullptr;
  }
  void expect_changes_visible_within(milliseconds limit) {
    for (unsigned round = 0; round < 30; ++round) {
      w.run_for(w.random() % w.options.raft.heartbeat_ms);
      EXPECT_LT(change_through(w.running().at(round % 3)), limit) << round;
      for (const auto& node : w.running())
        EXPECT_TRUE(shows_last_change(node)) << node << " in round " << round;
    }
  }

  world w;
  std::string last_name;
};

} // namespace

TEST_F(replica_visibility, does_not_wait_for_a_heartbeat) {
  expect_changes_visible_within(w.options.raft.heartbeat_ms);
}

TEST_F(replica_visibility, holds_with_the_log_in_etcd) {
  ASSERT_TRUE(w.wait_for([&] { return w.core("n1").state().version() >= cluster_version_etcd; }));
  w.move_log("n1", {true, false});
  ASSERT_TRUE(w.wait_for([&] { return w.core("n1").core().uses_store() && w.converged(); }));
  expect_changes_visible_within(w.options.visibility_timeout_ms);
}

TEST_F(replica_visibility, members_get_records_from_their_writer_or_else_from_etcd) {
  ASSERT_TRUE(w.wait_for([&] { return w.core("n1").state().version() >= cluster_version_etcd; }));
  w.move_log("n1", {true, false});
  ASSERT_TRUE(w.wait_for([&] { return w.core("n1").core().uses_store() && w.converged(); }));
  w.drops = [](const std::string&, const std::string& to, const parcel& p) {
    return to == "n3" && std::holds_alternative<raft_parcel>(p);
  };
  w.at("n2").etcd->notifies = false;
  constexpr std::size_t changes = 40;
  for (std::size_t i = 0; i < changes; ++i) {
    change_through("n1");
    EXPECT_TRUE(shows_last_change("n2") && shows_last_change("n3"));
  }
  EXPECT_LT(w.at("n2").etcd->records_read, changes / 4);
  EXPECT_GE(w.at("n3").etcd->records_read, changes);
}

TEST_F(replica_visibility, holds_for_a_removed_member) {
  ASSERT_TRUE(w.join("n4", "n1"));
  ASSERT_TRUE(w.wait_for([&] { return w.converged(); }));
  ASSERT_TRUE(w.changed("n1", member_action::remove, w.at("n4").info).ok());
  for (const auto* const node : {"n1", "n2", "n3"})
    EXPECT_EQ(w.core(node).members().size(), 3U) << node;
}

TEST_F(replica_visibility, waits_only_once_for_a_node_that_is_away) {
  w.crash("n3");
  EXPECT_LT(change_through("n1"), w.options.raft.election_ms + w.options.raft.heartbeat_ms);
  EXPECT_LT(change_through("n1"), w.options.raft.heartbeat_ms);
  EXPECT_TRUE(shows_last_change("n2"));
  w.start("n3");
  ASSERT_TRUE(w.wait_for([&] { return w.converged(); }));
  expect_changes_visible_within(w.options.raft.heartbeat_ms);
}

TEST_F(replica_visibility, waits_only_once_for_a_slow_node_until_it_has_caught_up) {
  ASSERT_TRUE(w.wait_for([&] { return w.core("n3").state().version() > 1; }));
  w.drops = [](const std::string&, const std::string& to, const parcel& p) {
    return to == "n3" && std::holds_alternative<raft_parcel>(p);
  };
  const auto first = change_through("n1");
  EXPECT_GE(first, w.options.visibility_timeout_ms);
  EXPECT_LT(first, w.options.visibility_timeout_ms + w.options.raft.heartbeat_ms);
  w.run_for(w.options.raft.election_ms);
  EXPECT_LT(change_through("n1"), w.options.raft.heartbeat_ms);
  EXPECT_FALSE(shows_last_change("n3"));
  w.drops = nullptr;
  ASSERT_TRUE(w.wait_for([&] { return w.converged(); }));
  w.run_for(w.options.raft.heartbeat_ms);
  expect_changes_visible_within(w.options.raft.heartbeat_ms);
}

TEST_F(replica_visibility, does_not_wait_for_a_node_of_an_earlier_release) {
  w.drops = [](const std::string& from, const std::string& to, const parcel& p) {
    return (from == "n3" || to == "n3") && std::holds_alternative<applied_parcel>(p);
  };
  w.run_for(w.options.raft.election_ms);
  EXPECT_LT(change_through("n1"), w.options.raft.heartbeat_ms);
  EXPECT_TRUE(shows_last_change("n2"));
}

} // namespace custos::cluster::replica::test
