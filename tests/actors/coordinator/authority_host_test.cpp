// How the services of trust authority clusters are reached (ti.tah).

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::coordinator::authority_host_tests {

namespace {

namespace bj = boost::json;

const std::string hosts = "/vcenter/trusted-infrastructure/trust-authority-hosts";
const std::string attestation = hosts + "/attestation";
const std::string kms = hosts + "/kms";

class authority_host_test : public test::authority_fixture {
protected:
  authority_host_test() {
    // Known by a certificate that can be read.
    for (const auto& m : known->members("ta")) {
      EXPECT_TRUE(known->remove_member("ta", m.id).ok());
      EXPECT_TRUE(known->add_member({m.id, "ta", m.url, certificates().ca.pem()}).ok());
    }
  }
  std::vector<std::string> listed(const std::string& filter) {
    std::vector<std::string> out;
    const auto got = send("POST", attestation, filter);
    EXPECT_EQ(got.status, 200U) << got.body;
    const auto found = value_of(got);
    for (const auto& one : found.as_array())
      out.emplace_back(one.at("host").as_string());
    return out;
  }
};

} // namespace

TEST_F(authority_host_test, are_listed_in_three_depths) {
  const auto brief =
      value_of(send("POST", attestation, "", {{"projection", "BRIEF"}}, certificates().auditor));
  ASSERT_EQ(brief.as_array().size(), 3U);
  EXPECT_EQ(brief.at(0), bj::parse(R"({"summary_type":"BRIEF","host":"n1",
      "address":{"hostname":"n1","port":443}})"));
  const auto normal = value_of(send("POST", kms, "{}", {{"action", "query"}}));
  EXPECT_EQ(normal.at(1), bj::parse(R"({"summary_type":"NORMAL","host":"n2",
      "address":{"hostname":"n2","port":443},"group":"c-1","cluster":"ta"})"));
  const auto full =
      value_of(send("POST", kms, "null", {{"action", "query"}, {"projection", "FULL"}}));
  EXPECT_EQ(full.at(2).at("trusted_CA").at("cert_chain").at(0).as_string(),
            certificates().ca.pem());
}

TEST_F(authority_host_test, are_filtered) {
  using strings = std::vector<std::string>;
  EXPECT_EQ(listed(R"({"hosts":["n3","n1"]})"), (strings{"n1", "n3"}));
  EXPECT_EQ(listed(R"({"clusters":["empty"]})"), strings{});
  EXPECT_EQ(listed(R"({"groups":["c-1"],"address":[{"hostname":"n2"}]})"), strings{"n2"});
  EXPECT_EQ(listed(R"({"address":[{"hostname":"n2","port":444}]})"), strings{});
  EXPECT_EQ(listed(R"({"groups":["c-2"]})"), strings{});
  for (const auto& [body, field] :
       std::vector<std::pair<std::string, std::string>>{{"[]", ""},
                                                        {R"({"host":["n1"]})", "/host"},
                                                        {R"({"hosts":"n1"})", "/hosts"},
                                                        {R"({"address":["n1"]})", "/address/0"}})
    expect_error(send("POST", attestation, body), 400, "INVALID_ARGUMENT", field, body);
  expect_error(send("POST", attestation, "", {{"projection", "ALL"}}), 400, "INVALID_ARGUMENT",
               "projection");
  expect_error(send("POST", kms), 400, "INVALID_ARGUMENT", "action");
  expect_error(send("POST", attestation, "", {{"action", "query"}}), 400, "INVALID_ARGUMENT",
               "action");
}

TEST_F(authority_host_test, are_those_that_the_cluster_has_now) {
  for (const auto& id : nodes())
    stands(id, {"n1", "n2", "n4"});
  EXPECT_EQ(listed(""), (std::vector<std::string>{"n1", "n2", "n4"}));
}

TEST_F(authority_host_test, are_known_while_one_node_answers) {
  at("n1").away = at("n3").away = true;
  const auto list = value_of(send("POST", attestation));
  ASSERT_EQ(list.as_array().size(), 3U);
  EXPECT_EQ(list.at(2).at("group").as_string(), "c-1");
}

TEST_F(authority_host_test, are_shown_one_by_one) {
  const bj::object chain{{"cert_chain", bj::array{bj::string(certificates().ca.pem())}}};
  const auto expected =
      bj::object{{"host", "n2"},        {"address", bj::object{{"hostname", "n2"}, {"port", 443}}},
                 {"group", "c-1"},      {"cluster", "ta"},
                 {"trusted_CA", chain}, {"trusted_ca", chain}};
  for (const auto* end : {"/attestation/", "/attestation", "/kms/", "/kms"})
    EXPECT_EQ(value_of(send("GET", hosts + "/n2" + end)), bj::value(expected)) << end;
  expect_error(send("GET", hosts + "/h1/kms/"), 404, "NOT_FOUND", "host");
  at("n2").away = true;
  expect_error(send("GET", hosts + "/n2/kms/"), 500, "RESOURCE_INACCESSIBLE", "");
  at("n2").away = false;
  at("n2").instead["GET /cluster/v1/status"] = test::json_answer("7");
  expect_error(send("GET", hosts + "/n2/kms/"), 500, "RESOURCE_INACCESSIBLE", "");
}

TEST_F(authority_host_test, have_ids_of_their_own_where_two_clusters_use_one) {
  EXPECT_TRUE(known->add_cluster({"tb", cluster_type::trust_authority}).ok());
  EXPECT_TRUE(known->add_member({"n1", "tb", "https://other:443", "PEM"}).ok());
  at("n1").away = true; // stands for both
  EXPECT_EQ(listed(""), (std::vector<std::string>{"n1.ta", "n2", "n3", "n1.tb"}));
  expect_error(send("GET", hosts + "/n1.tb/kms/"), 500, "RESOURCE_INACCESSIBLE", "");
  expect_error(send("GET", hosts + "/n1/kms/"), 404, "NOT_FOUND", "host");
}

TEST_F(authority_host_test, keep_their_group_over_a_restart_while_no_node_answers) {
  EXPECT_EQ(listed(R"({"groups":["c-1"]})").size(), 3U);
  for (const auto& id : nodes())
    at(id).away = true;
  restart();
  EXPECT_EQ(value_of(send("POST", attestation)).at(0).at("group"), "c-1");
}

} // namespace custos::coordinator::authority_host_tests
