// Health of the services and of key providers, put together from what the nodes say.

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::coordinator::service_status_tests {

namespace {

namespace bj = boost::json;

const std::string ta = "/vcenter/trusted-infrastructure/trust-authority-clusters/ta";
const std::string attestation = ta + "/attestation/service-status";
const std::string kms = ta + "/kms/service-status";

class service_status_test : public test::authority_fixture {
protected:
  void says(const std::string& id, const std::string& status) {
    for (const auto* path : {"GET /attestation/v1/admin/status", "GET /keys/v1/admin/status"})
      at(id).instead[path] = test::json_answer(status);
  }
  void all_say(const std::string& status) {
    for (const auto& id : nodes())
      says(id, status);
  }
  bj::object status(const std::string& path = attestation) { return object_of(send("GET", path)); }
  /// One key server as a node sees it.
  void sees(const std::string& id, const std::string& health, bool trusted) {
    const std::string report =
        R"({"provider":"disk","health":")" + health +
        R"(","primary_key_state":"Active","servers":[{"server":"a","health":")" + health +
        R"(","client_trust_server":true,"server_trust_client":)" + (trusted ? "true" : "false") +
        R"(,"detail":"refused"}]})";
    at(id).instead["GET /keys/v1/admin/providers/disk/status"] = test::json_answer(report);
    says(id, R"({"health":"ok","details":[],"revision":1,"fingerprint":"aa","providers":[)" +
                 report + "]}");
  }
};

const std::string good = R"({"health":"ok","details":[],"revision":12,"fingerprint":"aa"})";

} // namespace

TEST_F(service_status_test, is_ok_where_every_node_serves) {
  all_say(good);
  for (const auto& path : {attestation, kms})
    EXPECT_EQ(bj::value(status(path)), bj::parse(R"({"health":"OK","details":[]})")) << path;
  EXPECT_EQ(task(send_task("GET", kms)).at("result").at("health").as_string(), "OK");
  expect_error(send("GET", "/vcenter/trusted-infrastructure/trust-authority-clusters/prod/kms/"
                           "service-status"),
               404, "NOT_FOUND", "cluster");
}

TEST_F(service_status_test, tells_once_what_all_nodes_say) {
  all_say(R"({"health":"warning","details":["no base image"],"revision":1,"fingerprint":"aa"})");
  EXPECT_EQ(status().at("health").as_string(), "WARNING");
  ASSERT_EQ(status().at("details").as_array().size(), 1U);
  EXPECT_EQ(status().at("details").at(0).at("default_message").as_string(),
            "n1, n2, n3: no base image");
}

TEST_F(service_status_test, is_none_while_the_cluster_is_disabled) {
  all_say(R"({"health":"none","details":["disabled"],"revision":1,"fingerprint":"aa"})");
  EXPECT_EQ(status().at("health").as_string(), "NONE");
  EXPECT_EQ(status().at("details").as_array().size(), 1U);
}

TEST_F(service_status_test, is_a_warning_while_some_node_serves) {
  all_say(good);
  at("n2").away = true;
  says("n3", R"({"health":"error","details":["no audit log"],"revision":12,"fingerprint":"aa"})");
  const auto partly = status();
  EXPECT_EQ(partly.at("health").as_string(), "WARNING");
  EXPECT_EQ(partly.at("details").at(0).at("default_message").as_string(), "n2: cannot be reached");
  EXPECT_EQ(partly.at("details").at(1).at("default_message").as_string(), "n3: no audit log");
  at("n1").away = true;
  EXPECT_EQ(status().at("health").as_string(), "ERROR") << "nobody serves";
}

TEST_F(service_status_test, is_an_error_where_configurations_differ) {
  all_say(good);
  says("n2", R"({"health":"ok","details":[],"revision":12,"fingerprint":"bb"})");
  EXPECT_EQ(status().at("health").as_string(), "ERROR");
  EXPECT_EQ(status().at("details").at(0).at("default_message").as_string(),
            "the configurations differ at revision 12: n1, n3 / n2");
  says("n2", R"({"health":"ok","details":[],"revision":11,"fingerprint":"bb"})");
  EXPECT_EQ(status().at("health").as_string(), "OK") << "it was asked a moment earlier";
}

TEST_F(service_status_test, survives_nodes_that_answer_anything) {
  for (const auto* body : {"", "null", "[]", "{", "{}", R"({"health":7,"details":{}})", "\xFF",
                           R"({"health":"ok","details":[7],"revision":"x"})"}) {
    all_say(good);
    says("n2", body);
    EXPECT_EQ(send("GET", attestation).status, 200U) << body;
    EXPECT_EQ(send("GET", ta + "/kms/providers").status, 200U) << body;
  }
}

TEST_F(service_status_test, of_a_provider_has_both_halves_of_the_trust) {
  for (const auto& id : nodes()) {
    at(id).objects["key-providers/disk"] =
        R"({"primary_key_id":"k","servers":[{"name":"a","host":"h","port":1}]})";
    sees(id, "ok", true);
  }
  const auto disk = ta + "/kms/providers/disk";
  EXPECT_EQ(object_of(send("GET", disk)).at("status"),
            bj::parse(R"({"health":"OK","details":[],"servers":[{"name":"a","health":"OK",
              "details":[],"client_trust_server":true,"server_trust_client":true}]})"));
  sees("n3", "error", false);
  const auto partly = object_of(send("GET", disk)).at("status");
  EXPECT_EQ(partly.at("health").as_string(), "WARNING");
  EXPECT_EQ(partly.at("servers").at(0).at("health").as_string(), "WARNING");
  EXPECT_TRUE(partly.at("servers").at(0).at("client_trust_server").as_bool());
  EXPECT_FALSE(partly.at("servers").at(0).at("server_trust_client").as_bool());
  EXPECT_EQ(partly.at("servers").at(0).at("details").at(0).at("default_message").as_string(),
            "n3: refused");
  for (const auto& id : nodes())
    sees(id, "error", false);
  EXPECT_EQ(object_of(send("GET", disk)).at("status").at("health").as_string(), "ERROR");
  EXPECT_EQ(value_of(send("GET", ta + "/kms/providers")),
            bj::parse(R"([{"provider":"disk","health":"ERROR"}])"));
}

} // namespace custos::coordinator::service_status_tests
