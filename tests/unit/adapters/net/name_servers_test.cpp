#include "adapters/net/name_servers.hpp"

#include <gtest/gtest.h>
#include <resolv.h>

namespace custos::net {

TEST(name_servers, get_one_second_in_every_look_up_of_a_thread) {
  for (int i = 0; i < 3; ++i) {
    error_code failed;
    EXPECT_FALSE(ask_name_servers("localhost", failed).empty());
    EXPECT_EQ(_res.retrans, 1) << i;
  }
}

} // namespace custos::net
