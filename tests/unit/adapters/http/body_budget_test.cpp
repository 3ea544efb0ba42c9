#include "adapters/http/body_budget.hpp"

#include <deque>
#include <gtest/gtest.h>

namespace custos::http {
namespace {

TEST(body_budget, limits_each_address_and_all_together_but_no_small_request) {
  body_budget budget;
  std::deque<body_budget::share> held;
  const auto reads = [&](const std::string& remote, std::size_t size) {
    return body_budget::share(budget).grow(remote, size);
  };
  for (std::size_t i = 0; i < reading_bytes_max / reading_bytes_per_address_max; ++i) {
    const auto address = "192.0.2." + std::to_string(i);
    ASSERT_TRUE(held.emplace_back(budget).grow(address + ":1", reading_bytes_per_address_max));
    EXPECT_FALSE(reads(address + ":2", uncounted_request_bytes + 1));
    EXPECT_TRUE(reads(address + ":2", uncounted_request_bytes));
  }
  EXPECT_FALSE(reads("[::1]:1", uncounted_request_bytes + 1));
  held.pop_back();
  EXPECT_TRUE(reads("[::1]:1", reading_bytes_per_address_max));
}

} // namespace
} // namespace custos::http
