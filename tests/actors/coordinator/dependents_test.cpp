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
const std::string simulation = "POST /attestation/v1/simulate";
const std::string records = "GET /audit/v1/records";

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
                        {"key-providers/disk", R"({"primary_key_id":"7"})"},
                        {"key-providers/lab", R"({"type":"native"})"}};
      knows(id, "");
      logged(id, {});
    }
  }
  void knows(const std::string& node, const std::string& list) {
    at(node).instead[hosts] = test::json_answer(R"({"hosts":[)" + list + "]}");
  }
  /// Pairs of host and provider; `from`: number of the log's first record. Only the first log tells
  /// that the provider was made, since one node was asked to.
  void logged(const std::string& node,
              const std::vector<std::pair<std::string, std::string>>& releases,
              std::uint64_t from = 1) {
    audit::chain_head head;
    head.sequence = from - 1;
    audit::record_page page;
    const auto add = [&](const audit_record& record) {
      page.lines.push_back(audit::next_line(record, now, head));
      page.lines.back().pop_back();
    };
    add({"node", "", "audit.checkpoint", "", "ok", ""});
    if (node == "n1" && is_made)
      add({"alice", "192.0.2.7:1", "config.put", "key-providers/disk", "ok", "revision 7"});
    for (const auto& [host, of] : releases)
      add({host, "192.0.2.7:1", "key.decrypt", of, "ok", ""});
    at(node).instead[records] = test::json_answer(audit::document_of(page));
  }
  bool is_made = true;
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
  const auto verdicts = [](const std::string& host, int at, const std::string& before,
                           const std::string& after) {
    return R"({"host":")" + host + R"(","at":)" + std::to_string(at) + R"(,"before":{)" + before +
           R"(},"after":{)" + after + "}}";
  };
  const std::string good = R"("accepted":true)";
  const std::string lost = R"("accepted":false,"check":"ek-not-trusted")";
  // Nodes do not keep long IMA logs whole, so that they refuse what they accepted.
  const std::string no_log = R"("accepted":false,"check":"ima-log")";
  at("n1").instead[simulation] = test::json_answer(
      R"({"hosts":[)" + verdicts("a", 1, good, lost) + "," + verdicts("ima", 1, no_log, lost) +
      "," + verdicts("other", 1, good, good) + "," + verdicts("never", 1, lost, lost) + "," +
      verdicts("new-tpm", 1, good, lost) + "]}");
  at("n2").instead[simulation] =
      test::json_answer(R"({"hosts":[)" + verdicts("new-tpm", 2, good, good) + "]}");
  knows("n1", judged("a", 1, runs_web) + "," + judged("other", 1, runs_web));
  const auto told = tried(ca);
  EXPECT_EQ(told.at("examples"), bj::parse(R"(["a","ima"])"));
  EXPECT_EQ(told.at("known"), true);
  const auto& asked = at("n3").calls.back();
  EXPECT_EQ(bj::parse(asked.body.view()),
            bj::parse(R"({"erase":[{"kind":"tpm-cas","name":"maker"}]})"));

  knows("n3", judged("no-evidence", 1, runs_web));
  EXPECT_EQ(tried(ca).at("known"), false);
}

TEST_F(dependents_test, of_a_provider_have_keys_from_it) {
  knows("n1", judged("a", 1, runs_web) + "," + judged("b", 1, R"("accepted":false)"));
  logged("n1", {{"a", "disk"}, {"removed", "disk"}, {"c", "vault"}});
  logged("n2", {{"b", "disk"}});
  auto told = tried(provider);
  EXPECT_EQ(told.at("examples"), bj::parse(R"(["a","b"])"));
  EXPECT_EQ(told.at("known"), true);

  for (const auto& id : nodes())
    logged(id, {}, 5000);
  told = tried(provider);
  EXPECT_EQ(told.at("hosts"), 0);
  EXPECT_EQ(told.at("known"), false) << "the beginning of the logs was archived";

  is_made = false;
  for (const auto& id : nodes())
    logged(id, {});
  EXPECT_EQ(tried(provider).at("known"), false) << "the provider comes from a backup";
}

TEST_F(dependents_test, matter_less_than_the_keys_of_a_native_provider) {
  const auto told = tried(cluster + "/kms/providers/lab");
  EXPECT_EQ(told.at("hosts"), 0);
  EXPECT_THAT(std::string(told.at("why").as_string()), ::testing::HasSubstr("only backups"));
}

TEST_F(dependents_test, of_a_cluster_are_all_that_it_serves) {
  knows("n1", judged("a", 1, runs_web) + "," + judged("b", 1, R"("accepted":false)"));
  EXPECT_EQ(tried(cluster, "PATCH", R"({"state":"DISABLE"})").at("hosts"), 1);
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
