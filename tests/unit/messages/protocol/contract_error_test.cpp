#include "messages/protocol/contract_error.hpp"

#include <gtest/gtest.h>

namespace custos::protocol {

TEST(contract_error, keeps_the_cause_of_an_answer_that_the_api_did_not_write) {
  const auto late = error_of_contract(http::problem(make_error(errc::unavailable, "too late")));
  EXPECT_EQ(late.code, errc::unavailable);
  EXPECT_EQ(late.message, "too late");
  http::response from_proxy;
  from_proxy.status = 504;
  EXPECT_EQ(error_of_contract(from_proxy).code, errc::timeout);
}

} // namespace custos::protocol
