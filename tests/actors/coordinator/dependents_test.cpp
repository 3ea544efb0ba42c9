// Dry runs of changes that take keys from hosts: whom they hit, as far as the nodes know.

#include "actors/audit/chain.hpp"
#include "actors/audit/reading.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::dependents_tests {

namespace {

namespace bj = boost::json;

const std::string cluster = "/vcenter/trusted-infrastructure/trust-authority-clusters/ta";
const std::string image = cluster + "/attestation/os/linux/base-images/web";
const std::string ca = cluster + "/attestation/tpm2/ca-certificates/maker";
const std::string provider = cluster + "/kms/providers/disk";
const std::string hosts = "GET /attestation/v1/hosts";
const std::string impact = "POST /keys/v1/admin/impact";

/// A verdict as nodes list it.
std::string judged(const std::string& host, int at, const std::string& verdict,
                   const std::string& more = "") {
  return R"({"host":")" + host + R"(","verdict":{"at":)" + std::to_string(at) + "," + verdict +
         "}" + more + "}";
}
const std::string runs_web = R"("accepted":true,"image":"web")";
const std::string runs_db = R"("accepted":true,"image":"db")";

class dependents_test : public test::coordinator_fixture {
protected:
  dependents_test() {
    for (const auto& id : nodes()) {
      at(id).objects = {{"base-images/web", R"({"version":"12.8"})"},
                        {"tpm-cas/maker", "{}"},
                        {"settings/settings", "{}"},
                        {"key-providers/disk", R"({"primary_key_id":"7"})"},
                        {"key-providers/lab", R"({"type":"native"})"}};
      knows(id, "");
    }
  }
  void knows(const std::string& node, const std::string& list) {
    at(node).instead[hosts] = test::json_answer(R"({"hosts":[)" + list + "]}");
  }
  /// `list` has the names of the hosts that would lose their attestation, as JSON.
  void cuts_off(const std::string& node, const std::string& list) {
    at(node).instead[impact] = test::json_answer(
        R"({"bound":0,"groups":[{"effect":{"loses_token":true},"hosts":)" + list + "}]}");
  }

  bj::object tried(const std::string& path, const std::string& method = "DELETE",
                   const std::string& body = "") {
    const auto said = send(method, path, body, {{"dry_run", "true"}});
    EXPECT_EQ(said.status, 200U) << said.body;
    for (const auto& id : nodes())
      EXPECT_EQ(at(id).count("DELETE") + at(id).count("PUT"), 0U) << "nothing has changed";
    EXPECT_TRUE(audit.empty());
    return object_of(said);
  }
};

} // namespace

TEST_F(dependents_test, of_an_image_run_it_by_their_newest_verdict) {
  knows("n1", judged("a", 5, runs_web) + "," + judged("moved", 1, runs_web) + "," +
                  judged("held", 1, runs_web, R"(,"quarantined":true)"));
  knows("n2", judged("moved", 2, runs_db) + "," + judged("b", 1, runs_web) + "," +
                  judged("refused", 1, R"("accepted":false,"image":"web")"));
  cuts_off("n1", R"(["a","moved"])");
  cuts_off("n2", R"(["b"])");
  EXPECT_EQ(tried(image), bj::parse(R"({"hosts":2,"examples":["a","b"],"known":true,
      "why":"2 hosts run web 12.8 (a, b). Without the image, hosts that run it lose their keys at once."})"));
}

TEST_F(dependents_test, that_are_nobody_leave_nothing_to_say) {
  knows("n1", judged("a", 5, runs_db));
  for (const auto& path : {image, provider})
    EXPECT_EQ(tried(path), bj::parse(R"({"hosts":0,"examples":[],"known":true,"why":""})")) << path;
}

TEST_F(dependents_test, are_five_examples_of_many) {
  std::string list;
  for (const char c : std::string("abcdefg"))
    list += (list.empty() ? "" : ",") + judged(std::string(1, c), 1, runs_web);
  knows("n3", list);
  cuts_off("n3", R"(["a","b","c","d","e","f","g"])");
  const auto told = tried(image);
  EXPECT_EQ(told.at("hosts"), 7);
  EXPECT_EQ(told.at("examples").as_array().size(), 5U);
  EXPECT_THAT(std::string(told.at("why").as_string()), ::testing::HasSubstr("(a, b, c, d, e, …)"));
}

TEST_F(dependents_test, are_not_nobody_while_a_node_is_silent) {
  at("n2").away = true;
  for (const auto& path : {image, ca, provider}) {
    const auto told = tried(path);
    EXPECT_EQ(told.at("known"), false) << path;
    EXPECT_THAT(std::string(told.at("why").as_string()),
                ::testing::AllOf(::testing::StartsWith("It is not known which hosts "),
                                 ::testing::HasSubstr(": n2: ")))
        << path;
  }
}

TEST_F(dependents_test, of_a_ca_are_trusted_only_with_it) {
  knows("n1", judged("a", 1, runs_web) + "," + judged("other", 1, runs_web));
  cuts_off("n1", R"(["a"])");
  EXPECT_EQ(tried(ca).at("examples"), bj::parse(R"(["a"])"));
  const auto asked =
      std::ranges::find(at("n3").calls, "POST", [](const auto& c) { return c.method; });
  EXPECT_EQ(bj::parse(asked->body.view()).at("erase"),
            bj::parse(R"([{"kind":"tpm-cas","name":"maker"}])"));
}

TEST_F(dependents_test, of_a_provider_have_keys_in_the_register) {
  at("n2").instead[impact] =
      test::json_answer(R"({"bound":0,"key_holders":{"count":2,"hosts":["a","b"]}})");
  const auto answer = tried(provider);
  EXPECT_EQ(answer.at("examples"), bj::parse(R"(["a","b"])"));
  EXPECT_EQ(answer.at("known"), true);
}

TEST_F(dependents_test, matter_less_than_the_keys_of_a_native_provider) {
  const auto told = tried(cluster + "/kms/providers/lab");
  EXPECT_EQ(told.at("hosts"), 0);
  EXPECT_THAT(std::string(told.at("why").as_string()), ::testing::HasSubstr("only backups"));
}

TEST_F(dependents_test, of_a_cluster_are_all_that_it_serves) {
  knows("n1", judged("a", 1, runs_web) + "," + judged("b", 1, R"("accepted":false)"));
  cuts_off("n1", R"(["a"])");
  EXPECT_EQ(tried(cluster, "PATCH", R"({"state":"DISABLE"})").at("hosts"), 1);
  cuts_off("n1", "[]");
  EXPECT_EQ(tried(cluster, "PATCH", R"({"state":"ENABLE"})").at("why"), "");
}

TEST_F(dependents_test, are_told_to_whoever_may_make_the_change) {
  const std::map<std::string, std::string, std::less<>> dry{{"dry_run", "true"}};
  EXPECT_EQ(send("DELETE", image, "", dry, certificates().auditor).status, 403U);
  expect_error(send("DELETE", image + "-none", "", dry), 404, "NOT_FOUND", "");
}

TEST_F(dependents_test, lose_nothing_by_a_dry_run_that_is_none) {
  expect_error(send("DELETE", image, "", {{"dry_run", "yes"}}), 400, "INVALID_ARGUMENT", "dry_run");
  expect_error(send("POST", cluster + "/kms/providers", "{}", {{"dry_run", "true"}}), 400,
               "INVALID_ARGUMENT", "dry_run");
  for (const auto& id : nodes())
    EXPECT_EQ(at(id).changes, 0);
  EXPECT_EQ(send("GET", provider, "", {{"dry_run", "true"}}).status, 200U);
  EXPECT_EQ(send("DELETE", image, "", {{"dry_run", "false"}}).status, 204U);
}

} // namespace custos::coordinator::dependents_tests
