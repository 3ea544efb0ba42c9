// Refused hosts that an administrator approves, and approvals that are taken back.

#include "messages/protocol/boot_order.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator {

namespace {

namespace bj = boost::json;

const std::string one_host = "/custos/v1/trust-authority-clusters/ta/attestation/hosts/h1";
const std::string at_node = "/attestation/v1/hosts/h1";

class host_approval_test : public test::coordinator_fixture {
protected:
  host_approval_test() {
    judged("n1", 10, true);
    judged("n2", 30, true);
    judged("n3", 40, false);
    at("n2").instead["POST " + at_node + "/approve"] =
        test::json_answer(R"({"host":"h1","image":"web","change":"kernel 1 -> 2","id":"aa"})");
    says("attested", "");
  }
  /// When a node last judged the host, and whether it keeps what the host booted.
  void judged(const std::string& node, int when, bool keeps) {
    at(node).instead["GET " + at_node] = test::json_answer(bj::serialize(bj::object{
        {"host", "h1"}, {"verdict", bj::object{{"at", when}}}, {"evidence_kept", keeps}}));
  }
  /// What the host says after it has attested again.
  void says(const std::string& state, const std::string& error) {
    at("h1").instead["POST /host/v1/attest"] = test::json_answer(
        bj::serialize(bj::object{{"state", bj::string(state)}, {"error", bj::string(error)}}));
  }
};

} // namespace

TEST_F(host_approval_test, is_asked_of_the_node_that_knows_best_and_the_host_attests) {
  at("n2").instead["GET " + at_node + "/approval"] = test::json_answer(R"({"boot":"b1"})");
  const auto a = send_confirmed("POST", one_host + "/approve", R"({"change":"kernel 1 -> 2"})");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(bj::value(object_of(a)), bj::parse(R"({"host":"h1","image":"web",
      "change":"kernel 1 -> 2","id":"aa","attested":true})"));
  EXPECT_EQ(at("n1").count("POST") + at("n3").count("POST"), 0U);
  const auto& calls = at("n2").calls;
  const auto approved =
      std::find_if(calls.begin(), calls.end(), [](const auto& c) { return c.method == "POST"; });
  ASSERT_NE(approved, calls.end());
  EXPECT_EQ(approved->body.view(), R"({"change":"kernel 1 -> 2","boot":"b1"})");
  // The host may ask any node, so that all have to know.
  EXPECT_EQ(at("n3").calls.back().path, "/config/v1/status");
  EXPECT_EQ(at("h1").count("POST"), 1U);
  EXPECT_EQ(audit.back().action, "custos:Hosts.approve");
}

TEST_F(host_approval_test, is_for_the_newest_boot_although_its_node_has_a_slow_clock) {
  for (const auto& [node, when, boots] :
       {std::tuple("n1", 31, 7U), std::tuple("n2", 30, 8U), std::tuple("n3", 32, 6U)}) {
    host_record record;
    record.ak_name = {0, 1};
    record.reset_count = boots;
    record.last.at = record.failed_since = when;
    at(node).instead["GET " + at_node] = test::json_answer(bj::serialize(protocol::with_boot_order(
        {{"host", "h1"}, {"verdict", bj::object{{"at", when}}}, {"evidence_kept", true}}, record)));
  }
  const auto shown = object_of(send("GET", one_host));
  EXPECT_EQ(shown.at("node"), "n2");
  EXPECT_FALSE(shown.contains("boot_order"));
  EXPECT_EQ(send_confirmed("POST", one_host + "/approve").status, 200U);
  EXPECT_EQ(at("n1").count("POST") + at("n3").count("POST"), 0U);
}

TEST_F(host_approval_test, tells_why_the_host_has_no_token_yet) {
  says("failed", "the host has Secure Boot switched off");
  const auto told = object_of(send_confirmed("POST", one_host + "/approve"));
  EXPECT_FALSE(told.at("attested").as_bool());
  EXPECT_EQ(told.at("details").as_string(), "the host has Secure Boot switched off");
  at("h1").away = true;
  const auto away = object_of(send_confirmed("POST", one_host + "/approve"));
  EXPECT_FALSE(away.at("attested").as_bool());
  EXPECT_FALSE(away.at("details").as_string().empty());
  EXPECT_TRUE(known->remove_member("prod", "h1"));
  EXPECT_FALSE(object_of(send_confirmed("POST", one_host + "/approve")).at("attested").as_bool());
}

TEST_F(host_approval_test, ends_where_the_node_refuses) {
  at("n2").instead["POST " + at_node + "/approve"] =
      http::problem(field_error(errc::revision_conflict, "/change", "it differs by now: kernel 3"));
  const auto other = send_confirmed("POST", one_host + "/approve", R"({"change":"kernel 1 -> 2"})");
  EXPECT_EQ(other.status, 500U);
  EXPECT_THAT(message_of(other), testing::HasSubstr("kernel 3"));
  EXPECT_EQ(at("h1").count("POST"), 0U);
  for (const auto& node : nodes())
    judged(node, 10, false);
  EXPECT_THAT(message_of(send_confirmed("POST", one_host + "/approve")),
              testing::HasSubstr("custos host attest"));
}

TEST_F(host_approval_test, shows_the_gains_since_an_acceptance_by_another_node) {
  at("n1").instead["GET " + at_node] = test::json_answer(R"({"host":"h1","verdict":{"at":10},
      "last_attested":10,"last_accepted":{"last_seen":10,"image":"web"}})");
  at("n1").instead["GET " + at_node + "/approval"] = test::json_answer(
      R"({"accepted":{"image":"web","image_name":"web","providers":["disk","web-keys"]}})");
  at("n2").instead["GET " + at_node + "/approval"] = test::json_answer(R"({"boot":"b1",
      "approved":{"image":"lab-2","image_name":"lab","providers":["disk","lab-keys"]}})");
  at("n3").away = true;
  EXPECT_EQ(value_of(send("GET", one_host + "/approval")), bj::parse(R"({"host":"h1",
      "image":"lab-2","image_name":"lab","boot":"b1","last_image":"web","last_accepted":10,
      "unsure_nodes":["n3"],"gains":["lab-keys"],
      "unusual":"it moves from the image web to lab"})"));
  expect_error(send_confirmed("POST", one_host + "/approve"), 400, "INVALID_ARGUMENT", "unusual");
  const auto approved = object_of(
      send_confirmed("POST", one_host + "/approve", R"({"boot":"b1"})", {{"unusual", "true"}}));
  EXPECT_EQ(approved.at("from_image"), "web");
  EXPECT_THAT(audit.back().detail, testing::HasSubstr("lab-keys"));
}

TEST_F(host_approval_test, leaves_the_gains_unknown_at_a_node_of_an_earlier_release) {
  const auto question = send("GET", one_host + "/approval");
  ASSERT_EQ(question.status, 200U) << question.body;
  EXPECT_FALSE(object_of(question).contains("gains"));
}

TEST_F(host_approval_test, cannot_be_rejected_before_all_nodes_are_upgraded) {
  EXPECT_THAT(message_of(send("POST", one_host + "/reject")),
              testing::HasSubstr("when all nodes run this release"));
  EXPECT_EQ(at("n2").count("POST"), 0U);
}

TEST_F(host_approval_test, is_for_those_who_manage_hosts) {
  EXPECT_EQ(send_confirmed("POST", one_host + "/approve", "", {}, certificates().auditor).status,
            403U);
  EXPECT_EQ(send("DELETE", one_host + "/boots/00aa", "", {}, certificates().auditor).status, 403U);
  for (const auto& node : nodes())
    EXPECT_TRUE(at(node).calls.empty());
}

TEST_F(host_approval_test, is_taken_back_at_any_node) {
  at("n1").away = true;
  const auto gone = send("DELETE", one_host + "/boots/00112233445566aa");
  EXPECT_EQ(gone.status, 204U) << gone.body;
  EXPECT_EQ(at("n2").count("DELETE") + at("n3").count("DELETE"), 1U);
  expect_error(send("DELETE", one_host + "/boots/..%2Fx"), 400, "INVALID_ARGUMENT", "boot");
}

TEST_F(host_approval_test, shows_since_when_a_host_is_away) {
  at("h2").away = true;
  const auto hosts = object_of(send("GET", "/custos/v1/clusters/prod/status"));
  EXPECT_EQ(hosts.at("h2").at("silent_since").as_int64(), now);
  EXPECT_FALSE(hosts.at("h1").as_object().contains("silent_since"));
}

} // namespace custos::coordinator
