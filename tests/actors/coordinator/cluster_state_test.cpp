// Trust authority clusters as wholes: enabled or not, who belongs to them, one configuration.

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::coordinator {

namespace {

namespace bj = boost::json;
using ::testing::ElementsAre;

const std::string state_path = "/vcenter/trusted-infrastructure/trust-authority-clusters";
const std::string remediate = "/custos/v1/trust-authority-clusters/ta/remediate";

class cluster_state_test : public test::authority_fixture {
protected:
  bj::value stored(const std::string& id) { return bj::parse(at(id).objects["settings/settings"]); }
  static std::string text_of(const bj::value& details) { return bj::serialize(details); }
};

} // namespace

// ---- enabled or not -----------------------------------------------------------------------------

TEST_F(cluster_state_test, is_told_of_every_cluster) {
  EXPECT_EQ(
      value_of(send("GET", state_path, "", {}, certificates().auditor)),
      bj::parse(R"([{"cluster":"empty","state":"DISABLE"},{"cluster":"ta","state":"ENABLE"}])"));
  EXPECT_EQ(value_of(send("GET", state_path, "", {{"state", "ENABLE"}})),
            bj::parse(R"([{"cluster":"ta","state":"ENABLE"}])"));
  EXPECT_EQ(value_of(send("GET", state_path, "", {{"cluster", "empty\nnothing"}})),
            bj::parse(R"([{"cluster":"empty","state":"DISABLE"}])"));
  expect_error(send("GET", state_path, "", {{"state", "on"}}), 400, "INVALID_ARGUMENT", "state");
  expect_error(send("GET", state_path, "", {{"clusters", "ta"}}), 400, "INVALID_ARGUMENT",
               "clusters");
  EXPECT_EQ(value_of(send("GET", state_path + "/ta")),
            bj::parse(R"({"cluster":"ta","state":"ENABLE"})"));
  for (const auto* id : {"nowhere", "prod"})
    expect_error(send("GET", state_path + "/" + id), 404, "NOT_FOUND", "cluster", id);
}

TEST_F(cluster_state_test, does_not_hide_clusters_behind_one_that_is_away) {
  for (const auto& id : nodes())
    at(id).away = true;
  const auto list = value_of(send("GET", state_path));
  ASSERT_EQ(list.as_array().size(), 2U);
  EXPECT_EQ(list.at(1).at("state").as_string(), "DISABLE");
  EXPECT_NE(list.at(1).at("custos_problem").as_string().find("cannot be reached"),
            std::string::npos);
  expect_error(send("GET", state_path + "/ta"), 503, "SERVICE_UNAVAILABLE", "");
}

TEST_F(cluster_state_test, is_changed_at_every_node_before_the_answer) {
  EXPECT_EQ(send("PATCH", state_path + "/ta", R"({"state":"DISABLE"})").status, 204U);
  for (const auto& id : nodes()) {
    EXPECT_EQ(stored(id).at("services_enabled"), false) << id;
    EXPECT_THAT(at(id).calls.back().headers,
                testing::Contains(testing::Pair("Custos-Consistency", "linearizable")))
        << id;
  }
  EXPECT_EQ(audit.back().action, "ti:TrustAuthorityClusters.update");
  EXPECT_EQ(object_of(send("GET", state_path + "/ta")).at("state").as_string(), "DISABLE");
  const auto id = send_task("PATCH", state_path + "/ta", R"({"state":"ENABLE"})");
  EXPECT_EQ(task(id).at("status").as_string(), "SUCCEEDED");
  EXPECT_EQ(task(id).at("custos_targets").as_array().size(), 3U);
  EXPECT_EQ(object_of(send("GET", state_path + "/ta")).at("state").as_string(), "ENABLE");
}

TEST_F(cluster_state_test, stays_as_it_is_where_nothing_good_is_said) {
  EXPECT_EQ(send("PATCH", state_path + "/ta", "{}").status, 204U) << "unset: no change";
  for (const auto& [body, field] : std::vector<std::pair<std::string, std::string>>{
           {"", ""},
           {"[]", ""},
           {R"({"state":"OFF"})", "/state"},
           {R"({"state":1})", "/state"},
           {R"({"state":"ENABLE","more":1})", "/more"}})
    expect_error(send("PATCH", state_path + "/ta", body), 400, "INVALID_ARGUMENT", field, body);
  expect_error(send("PATCH", state_path + "/nowhere", "{}"), 404, "NOT_FOUND", "cluster");
  expect_error(send("PATCH", state_path + "/empty", "{}"), 503, "SERVICE_UNAVAILABLE", "cluster");
  EXPECT_EQ(at("n1").count("PUT"), 0U);
}

// ---- who belongs to it --------------------------------------------------------------------------

TEST_F(cluster_state_test, follows_nodes_that_join_and_leave) {
  for (const auto* id : {"n1", "n3"})
    stands(id, {"n1", "n3", "n4"});
  stands("n2", {"n1", "n2", "n3"}, "removed");
  stands("n4", {"n1", "n3", "n4"});
  has_revision("n4", 12);
  EXPECT_EQ(send("POST", remediate).status, 200U);
  EXPECT_THAT(members(), ElementsAre("n1", "n3", "n4"));
  EXPECT_EQ(known->members("ta").back().url, "https://n4:443");
  EXPECT_EQ(known->members("ta").back().certificate, "PEM");
  const auto followed = std::find_if(audit.begin(), audit.end(), [](const auto& r) {
    return r.action == "custos:Members.follow";
  });
  ASSERT_NE(followed, audit.end());
  EXPECT_THAT(followed->detail, ::testing::StartsWith("added n4; removed n2 {"));
  EXPECT_THAT(followed->detail,
              ::testing::HasSubstr(R"("n4.url":{"from":null,"to":"https://n4:443"})"));
}

TEST_F(cluster_state_test, finds_a_node_that_moved) {
  ASSERT_TRUE(known->change_member({"n2", "ta", "https://n2:8443", "PEM"}));
  at("n2").only_at = "https://n2:443"; // as the others say
  const auto seen = object_of(send("GET", "/custos/v1/clusters/ta/status"));
  EXPECT_EQ(known->members("ta").at(1).url, "https://n2:443");
  EXPECT_EQ(seen.at("n2").at("reachable"), true);
  EXPECT_EQ(audit.back().detail,
            R"(moved n2 {"changes":{"n2.url":{"from":"https://n2:8443","to":"https://n2:443"}}})");
  audit.clear();
  send("GET", "/custos/v1/clusters/ta/status");
  EXPECT_TRUE(audit.empty()) << "it is found once";
}

TEST_F(cluster_state_test, follows_a_node_to_nobody_else) {
  ASSERT_TRUE(known->change_member({"n2", "ta", "https://n2:8443", "PEM"}));
  at("n2").away = true; // as it is to the coordinator without the right certificate
  send("GET", "/custos/v1/clusters/ta/status");
  at("n2").away = false;
  at("n2").only_at = "https://n2:443";
  at("n2").instead["GET /cluster/v1/status"] =
      test::json_answer(R"({"cluster_id":"c-1","node":"n7"})");
  send("GET", "/custos/v1/clusters/ta/status");
  at("n2").instead["GET /cluster/v1/status"] =
      test::json_answer(R"({"cluster_id":"c-2","node":"n2"})");
  send("GET", "/custos/v1/clusters/ta/status");
  EXPECT_EQ(known->members("ta").at(1).url, "https://n2:8443");
}

TEST_F(cluster_state_test, believes_no_node_that_has_no_leader) {
  for (const auto& id : nodes())
    stands(id, {"n1"}, "removed");
  send("POST", remediate);
  EXPECT_THAT(members(), ElementsAre("n1", "n2", "n3"));
}

// ---- one configuration --------------------------------------------------------------------------

TEST_F(cluster_state_test, says_what_remediation_found) {
  stands("n3", {"n1", "n2", "n3"}, "voter", 9);
  const auto good = object_of(send("POST", remediate));
  EXPECT_EQ(good.at("health").as_string(), "OK");
  EXPECT_EQ(good.at("revision").as_int64(), 12);
  ASSERT_EQ(good.at("nodes").as_array().size(), 3U);
  EXPECT_EQ(good.at("nodes").at(2).at("node").as_string(), "n3");
  EXPECT_NE(text_of(good.at("nodes").at(2)).find("was at revision 9"), std::string::npos);

  at("n2").away = true;
  const auto partly = object_of(send("POST", remediate));
  EXPECT_EQ(partly.at("health").as_string(), "WARNING");
  EXPECT_NE(text_of(partly.at("details")).find("n2: was not brought up to date: cannot be reached"),
            std::string::npos);

  has_revision("n3", 12, "bb");
  at("n2").away = false;
  const auto split = object_of(send("POST", remediate));
  EXPECT_EQ(split.at("health").as_string(), "ERROR");
  EXPECT_NE(text_of(split.at("details")).find("n3: has another configuration"), std::string::npos);
  EXPECT_EQ(split.at("fingerprint").as_string(), "aa");
}

TEST_F(cluster_state_test, asks_again_while_the_configuration_changes) {
  has_revision("n2", 13);
  const auto o = object_of(send("POST", remediate));
  EXPECT_EQ(o.at("health").as_string(), "WARNING") << "n1 and n3 never reach revision 13";
  std::size_t asked = 0;
  for (const auto& c : at("n1").calls)
    asked += c.path == "/config/v1/status" ? 1 : 0;
  EXPECT_EQ(asked, 6U) << "five rounds, and the wait for followers that ends every change";
  EXPECT_THAT(at("n1").calls.back().headers,
              testing::Contains(testing::Pair("Custos-Revision", "13")));
}

TEST_F(cluster_state_test, is_not_remediated_when_no_node_answers) {
  for (const auto& id : nodes())
    at(id).away = true;
  expect_error(send("POST", remediate), 503, "SERVICE_UNAVAILABLE", "");
}

TEST_F(cluster_state_test, survives_nodes_that_answer_anything) {
  for (const auto* body : {"", "null", "[]", "{", "{}", R"({"revision":"x","members":7})", "\xFF",
                           R"({"cluster_id":"c","node":"n1","members":[7,{"node":7}]})"}) {
    for (const auto& id : nodes()) {
      at(id).instead["GET /cluster/v1/status"] = test::json_answer(body);
      at(id).instead["GET /config/v1/status"] = test::json_answer(body);
    }
    EXPECT_LT(send("POST", remediate).status, 600U) << body;
    EXPECT_THAT(members(), ElementsAre("n1", "n2", "n3")) << body;
  }
}

// ---- certificates -------------------------------------------------------------------------------

TEST_F(cluster_state_test, says_when_certificates_end_the_next_one_first) {
  const auto sees = [this](const char* id, const char* members) {
    at(id).instead["GET /cluster/v1/status"] =
        test::json_answer(std::string(R"({"members":)") + members + "}");
  };
  sees("n1", R"([{"node":"n1"},{"node":"n2","certificate_expires":1781222400},"n3"])");
  sees("n2", R"([{"node":"n1","certificate_expires":1780000000},{"node":"n2"}])");
  at("n3").away = true;
  const std::string path = "/custos/v1/trust-authority-clusters/ta/certificates";
  EXPECT_EQ(value_of(send("GET", path, "", {}, certificates().auditor)),
            bj::parse(R"([{"node":"n1","expires":"2026-05-28T20:26:40Z"},
                          {"node":"n2","expires":"2026-06-12T00:00:00Z"}])"));
  at("n1").away = at("n2").away = true;
  EXPECT_EQ(send("GET", path).status, 503U);
}

} // namespace custos::coordinator
