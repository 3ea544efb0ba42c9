#include "runtime/program/machine_name.hpp"

#include <gmock/gmock.h>

namespace custos::runtime {
namespace {

using testing::ElementsAre;

TEST(machine_name, gives_way_to_what_is_configured) {
  EXPECT_THAT(addresses_or_own({"web-1.example.org"}), ElementsAre("web-1.example.org"));
}

TEST(machine_name, comes_before_loopback) {
  const auto own = machine_address();
  ASSERT_FALSE(own.empty());
  if (own == "localhost")
    EXPECT_THAT(addresses_or_own({}), ElementsAre("127.0.0.1"));
  else
    EXPECT_THAT(addresses_or_own({}), ElementsAre(own, "127.0.0.1"));
}

} // namespace
} // namespace custos::runtime
