// Tests the coordinator's routes for the register of keys.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::key_register_tests {

using key_register_test = test::coordinator_fixture;

TEST_F(key_register_test, forgets_a_key_without_waiting_for_a_node_that_is_away) {
  const std::string id(32, 'a');
  const auto forget = "DELETE /keys/v1/admin/register/" + id + "?host=";
  insists = true;
  at("n1").away = true;
  for (const auto* const node : {"n2", "n3"}) {
    at(node).instead["GET /keys/v1/admin/register"] = test::json_answer(
        R"({"entries":[{"entry":{"id":")" + id + R"(","host":"h1"}}],"total":1})");
    at(node).instead[forget] = test::json_answer(R"({"forgotten":1})");
  }

  // The clock stands still, so there is no answer if the coordinator waits to try again.
  const auto a =
      send_confirmed("POST", "/custos/v1/trust-authority-clusters/ta/kms/keys/" + id + "/forget");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(object_of(a).at("forgotten").as_int64(), 1);
}

} // namespace custos::coordinator::key_register_tests
