// What the coordinator puts on its audit log, and how it reads those of nodes.

#include "actors/audit/reading.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator {
namespace {

using test::coordinator_fixture;
using test::json_answer;
namespace bj = boost::json;

class audit_routes : public coordinator_fixture {
protected:
  static std::string path_of(std::string pattern) {
    for (const auto& [from, to] : {std::pair<std::string, std::string>{"{cluster}", "ta"},
                                   {"{node}", "n1"},
                                   {"{host}", "h1"},
                                   {"{member}", "h1"},
                                   {"{provider}", "vault"}})
      if (const auto at = pattern.find(from); at != std::string::npos)
        pattern.replace(at, from.size(), to);
    for (auto at = pattern.find('{'); at != std::string::npos; at = pattern.find('{'))
      pattern.replace(at, pattern.find('}') - at + 1, "x");
    return pattern.substr(4); // send() puts /api in front
  }
};

TEST_F(audit_routes, every_call_that_may_change_something_is_on_record) {
  std::size_t changing = 0;
  for (const auto& r : api->routes().routes()) {
    if (!r.changes())
      continue;
    ++changing;
    const auto path = path_of(r.pattern);
    for (const auto* const body : {"", "{}", "[", R"({"name":"x"})"}) {
      audit.clear();
      const auto a = send(r.method, path, body);
      const auto what = r.method + " " + r.pattern + " " + body;
      ASSERT_FALSE(audit.empty()) << what << ": " << a.status << a.body;
      EXPECT_EQ(audit.back().actor, "alice") << what;
      EXPECT_EQ(audit.back().remote, "192.0.2.7:40000") << what;
      if (a.status >= 400) {
        EXPECT_NE(audit.back().outcome, "ok") << what << ": " << a.status;
      }
    }
  }
  EXPECT_GT(changing, 20U);
}

TEST_F(audit_routes, each_member_of_a_list_has_its_own_record) {
  const auto& certificate = certificates().stranger;
  bj::array added;
  for (const std::string id : {"h8", "h9"})
    added.push_back(bj::object{{"id", bj::string(id)},
                               {"url", bj::string("https://" + id)},
                               {"certificate", bj::string(certificate.pem())}});
  const auto body = bj::serialize(bj::object{{"members", added}});
  ASSERT_EQ(send("POST", "/custos/v1/clusters/prod/members", body).status, 201U);
  ASSERT_EQ(audit.size(), 2U);
  EXPECT_EQ(audit[0].object + " " + audit[1].object, "prod/h8 prod/h9");
  EXPECT_THAT(audit[0].detail, testing::HasSubstr(R"("url":{"from":null,"to":"https://h8"})"));
  EXPECT_THAT(audit[1].detail, testing::HasSubstr(crypto::hex(certificate.fingerprint())));
  EXPECT_EQ(audit[0].outcome, "ok");
}

TEST_F(audit_routes, forgetting_a_host_records_its_tpm_and_the_end_of_its_quarantine) {
  at("n1").objects["hosts/h1"] = R"({"ek_spki_sha256":"aa","quarantined":true})";
  send("DELETE", "/custos/v1/trust-authority-clusters/ta/attestation/hosts/h1");
  EXPECT_EQ(audit.back().object, "ta/h1");
  EXPECT_THAT(audit.back().detail,
              testing::EndsWith(R"({"ek_spki_sha256":{"from":"aa","to":null},)"
                                R"("quarantined":{"from":true,"to":false}}})"));
}

TEST_F(audit_routes, a_question_is_not_on_record) {
  const std::string path = "/vcenter/trusted-infrastructure/kms/services";
  EXPECT_EQ(send("POST", path, "{}", {{"action", "query"}}).status, 200U);
  EXPECT_TRUE(audit.empty());
  EXPECT_EQ(send("POST", path, "{}", {{"action", "unheard"}}).status, 400U);
  EXPECT_EQ(audit.size(), 1U);
}

TEST_F(audit_routes, a_refused_caller_is_on_record) {
  EXPECT_EQ(send("POST", "/custos/v1/clusters", "{}", {}, certificates().auditor).status, 403U);
  ASSERT_EQ(audit.size(), 1U);
  EXPECT_EQ(audit.front().actor, "audrey");
  EXPECT_EQ(audit.front().outcome, "forbidden");
}

TEST_F(audit_routes, a_name_that_is_only_claimed_is_nobodys) {
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request wish;
  wish.common_name = "alice"; // as the administrator's
  wish.client_auth = true;
  wish.not_before = certificates().ca.not_before();
  wish.not_after = certificates().ca.not_after();
  const auto forged = crypto::issue_certificate(wish, key, key, nullptr).value();
  EXPECT_EQ(send("POST", "/custos/v1/clusters", "{}", {}, forged).status, 403U);
  ASSERT_EQ(audit.size(), 1U);
  EXPECT_EQ(audit.front().actor, "anonymous");
  EXPECT_EQ(audit.front().detail.find("calls itself \"alice\": "), 0U);
}

TEST_F(audit_routes, reads_the_logs_of_all_nodes) {
  const std::string url = "GET /audit/v1/records?after=3&limit=2&actor=alice";
  audit::record_page page;
  page.lines = {R"({"sequence":4})"};
  page.next = 4;
  page.last = 9;
  at("n1").instead[url] = json_answer(audit::document_of(page));
  at("n2").away = true;
  at("n3").instead[url] = json_answer("[]");
  const std::map<std::string, std::string, std::less<>> query{
      {"after", "3"}, {"limit", "2"}, {"actor", "alice"}};
  const std::string base = "/custos/v1/trust-authority-clusters/ta/audit";
  const auto all = object_of(send("GET", base + "/records", "", query, certificates().auditor));
  const auto& nodes = all.at("nodes").as_array();
  ASSERT_EQ(nodes.size(), 3U);
  std::map<std::string, bj::object> by_name;
  for (const auto& one : nodes)
    by_name[std::string(one.at("node").as_string())] = one.as_object();
  EXPECT_EQ(by_name["n1"].at("records"), bj::parse(R"([{"sequence":4}])"));
  EXPECT_EQ(by_name["n1"].at("next").as_int64(), 4);
  EXPECT_TRUE(by_name["n2"].contains("error"));
  EXPECT_TRUE(by_name["n3"].contains("error"));

  const auto one = send("GET", base + "/members/n1/records", "", query, certificates().auditor);
  EXPECT_EQ(one.body, audit::document_of(page)) << "octet for octet";
  EXPECT_GE(send("GET", base + "/members/n3/records", "", query).status, 400U);
  expect_error(send("GET", base + "/members/n9/records"), 404, "NOT_FOUND", "member");
  expect_error(send("GET", base + "/records", "", {{"after", "x"}}), 400, "INVALID_ARGUMENT",
               "after");
}

} // namespace
} // namespace custos::coordinator
