// Groups of hosts through the coordinator, and the access rules that name them.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::host_group_tests {

namespace {

namespace bj = boost::json;
using testing::HasSubstr;

const std::string groups = "/custos/v1/trust-authority-clusters/ta/kms/host-groups";
const std::string providers =
    "/vcenter/trusted-infrastructure/trust-authority-clusters/ta/kms/providers";

class host_group_test : public test::coordinator_fixture {
protected:
  void create(const std::string& hosts = R"(["web-1","proxy-*"])") {
    const auto made = send("POST", groups, R"({"name":"web","hosts":)" + hosts + "}");
    ASSERT_EQ(made.status, 201U) << made.body;
  }
  http::response change(const std::string& what) { return send("PATCH", groups + "/web", what); }
  bj::value kept(const std::string& id = "n2") {
    return bj::parse(at(id).objects["host-groups/web"]);
  }
};

} // namespace

TEST_F(host_group_test, is_created_changed_and_removed_on_every_node) {
  create();
  for (const auto& id : nodes())
    EXPECT_EQ(kept(id), bj::parse(R"({"hosts":["web-1","proxy-*"]})")) << id;
  EXPECT_EQ(send("POST", groups, R"({"name":"web","hosts":[]})").status, 400U) << "it is there";
  EXPECT_EQ(change(R"({"add":["web-2","web-1"],"remove":["proxy-*"]})").status, 204U);
  EXPECT_EQ(kept(), bj::parse(R"({"hosts":["web-1","web-2"]})"));
  EXPECT_EQ(change(R"({"description":"those in front"})").status, 204U);
  EXPECT_EQ(kept(), bj::parse(R"({"hosts":["web-1","web-2"],"description":"those in front"})"));
  EXPECT_EQ(change(R"({"hosts":[]})").status, 204U);
  EXPECT_EQ(kept().at("hosts"), bj::array());
  EXPECT_EQ(send("DELETE", groups + "/web").status, 204U);
  EXPECT_FALSE(at("n3").objects.contains("host-groups/web"));
  expect_error(send("GET", groups + "/web"), 404, "NOT_FOUND", "name");
}

TEST_F(host_group_test, auditors_see_them_and_whether_the_nodes_agree) {
  create();
  const auto& auditor = certificates().auditor;
  const auto one = object_of(send("GET", groups + "/web", "", {}, auditor));
  EXPECT_EQ(one.at("name"), "web");
  EXPECT_EQ(one.at("hosts"), bj::parse(R"(["web-1","proxy-*"])"));
  EXPECT_EQ(one.at("health"), "OK");
  at("n2").objects["host-groups/web"] = R"({"hosts":[]})";
  const auto list = value_of(send("GET", groups, "", {}, auditor)).as_array();
  ASSERT_EQ(list.size(), 1U);
  EXPECT_EQ(list[0].at("health"), "ERROR");
  EXPECT_EQ(send("PATCH", groups + "/web", "{}", {}, auditor).status, 403U);
  EXPECT_EQ(send("DELETE", groups + "/web", "", {}, auditor).status, 403U);
  EXPECT_EQ(send("POST", groups, R"({"name":"b","hosts":[]})", {}, auditor).status, 403U);
}

TEST_F(host_group_test, says_what_is_wrong) {
  expect_error(send("POST", groups, "["), 400, "INVALID_ARGUMENT", "");
  expect_error(send("POST", groups, R"({"hosts":[]})"), 400, "INVALID_ARGUMENT", "/name");
  expect_error(send("POST", groups, R"({"name":"../x","hosts":[]})"), 400, "INVALID_ARGUMENT",
               "/name");
  expect_error(send("POST", groups, R"({"name":"web","hosts":[1]})"), 400, "INVALID_ARGUMENT",
               "/hosts/0");
  expect_error(send("POST", groups, R"({"name":"web","colour":1})"), 400, "INVALID_ARGUMENT",
               "/colour");
  expect_error(change(R"({"add":["a"]})"), 404, "NOT_FOUND", "");
  create();
  expect_error(change(R"({"hosts":[],"add":["a"]})"), 400, "INVALID_ARGUMENT", "/hosts");
  expect_error(change(R"({"add":["web-9"],"remove":["web-1","web-2"]})"), 400, "INVALID_ARGUMENT",
               "/remove/1");
  EXPECT_EQ(kept(), bj::parse(R"({"hosts":["web-1","proxy-*"]})")) << "all of it or nothing";
  const auto no = field_error(errc::forbidden, "", "host-groups/web is named by disk");
  for (const auto& id : nodes())
    at(id).instead["DELETE /config/v1/host-groups/web"] = http::problem(no);
  const auto refused = send("DELETE", groups + "/web");
  EXPECT_EQ(refused.status, 403U);
  EXPECT_THAT(message_of(refused), HasSubstr("named by disk"));
}

TEST_F(host_group_test, access_rules_name_them) {
  const auto made = send("POST", providers, R"({"provider":"disk","master_key_id":"k",
    "key_server":{"type":"KMIP","kmip_server":{"servers":[{"name":"a","address":{"hostname":"a"}}]}},
    "custos":{"access":{"host_groups":["web"]}}})");
  ASSERT_EQ(made.status, 201U) << made.body;
  const auto kept_access = [this] {
    return bj::parse(at("n1").objects["key-providers/disk"]).at("access");
  };
  EXPECT_EQ(kept_access(), bj::parse(R"({"images":[],"hosts":[],"host_groups":["web"]})"));
  EXPECT_EQ(send("PATCH", providers + "/disk",
                 R"({"custos":{"access":{"hosts":["h"],"host_groups":[]}}})")
                .status,
            204U);
  EXPECT_EQ(kept_access(), bj::parse(R"({"images":[],"hosts":["h"],"host_groups":[]})"));
}

} // namespace custos::coordinator::host_group_tests
