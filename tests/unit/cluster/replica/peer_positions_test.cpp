#include "cluster/replica/peer_positions.hpp"

#include <gtest/gtest.h>

namespace custos::cluster::replica {

TEST(peer_positions, a_node_that_starts_behind_is_behind_at_once) {
  peer_positions peers(500);
  peers.record(100, 2, 9, 4);
  EXPECT_TRUE(peers.is_behind(100, 4));
  EXPECT_FALSE(peers.is_behind(100, 9));
  EXPECT_FALSE(peers.is_behind(5100, 4)) << "a node that is alone serves";
}

TEST(peer_positions, a_node_is_behind_only_if_it_stays_behind) {
  peer_positions peers(500);
  peers.record(0, 2, 1, 1);
  for (raft::log_index own = 1; own < 100; ++own) {
    peers.record(own * 100, 2, own + 3, own);
    EXPECT_FALSE(peers.is_behind(own * 100, own));
  }
  peers.record(15'000, 2, 200, 99);
  EXPECT_TRUE(peers.is_behind(15'000, 99));
}

} // namespace custos::cluster::replica
