// Who waits for the coordinator's disk, and who does not.

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::test::disk_tests {

namespace {

using testing::HasSubstr;

const std::string clusters = "/custos/v1/clusters";
const std::string infrastructure = "/vcenter/trusted-infrastructure";
const std::string cas =
    infrastructure + "/trust-authority-clusters/ta/attestation/tpm2/ca-certificates";
const std::string vendor = R"({"name":"v","cert_chain":{"cert_chain":["P"]}})";

class disk_test : public authority_fixture {
protected:
  disk_test() { disk.held = true; }
  std::size_t changes_at_nodes() {
    std::size_t out = 0;
    for (const auto& id : nodes())
      out += at(id).count("PUT");
    return out;
  }
  /// The disk is quick again, until nothing happens any more.
  void let_go() {
    run();
    while (disk.step())
      run();
  }
};

} // namespace

TEST_F(disk_test, keeps_nobody_waiting_who_only_reads) {
  const auto change = start("POST", clusters, R"({"id":"new","type":"trusted"})");
  run();
  ASSERT_EQ(disk.waiting(), 1U);
  const std::string applied = "/services-applied-config";
  for (const auto& path :
       {clusters, clusters + "/prod/members", clusters + "/prod/status", clusters + "/ta/status",
        clusters + "/prod/drift", cas, infrastructure + "/trusted-clusters/prod" + applied,
        std::string("/custos/v1/users")})
    EXPECT_EQ(send("GET", path).status, 200U) << path;
  for (const auto& path :
       {infrastructure + "/kms/services", infrastructure + "/trusted-clusters/prod/kms/services",
        infrastructure + "/trusted-clusters/prod/kms" + applied})
    EXPECT_EQ(send("POST", path, "", {{"action", "query"}}).status, 200U) << path;
  EXPECT_TRUE(change->empty());
  let_go();
  ASSERT_EQ(change->size(), 1U);
  EXPECT_EQ(change->front().status, 201U);
}

TEST_F(disk_test, hears_of_a_survey_when_its_caller_has_the_answer) {
  const auto drift = clusters + "/prod/drift";
  EXPECT_EQ(send("GET", drift).status, 200U);
  EXPECT_EQ(disk.waiting(), 1U);
  disk.full = true; // then it is as if there had been none
  EXPECT_EQ(send("GET", drift).status, 200U);
  disk.full = false;
  let_go();
  const auto listed = start("GET", "/cis/tasks");
  let_go();
  const auto tasks = object_of(listed->at(0));
  ASSERT_EQ(tasks.size(), 1U) << listed->at(0).body;
  const auto& one = tasks.begin()->value();
  EXPECT_EQ(one.at("status").as_string(), "SUCCEEDED");
  EXPECT_TRUE(one.at("result").is_object());
}

TEST_F(disk_test, is_waited_for_before_a_change_is_sent_and_after_each_answer) {
  const auto change = start("POST", cas, vendor);
  run();
  EXPECT_EQ(changes_at_nodes(), 0U);
  ASSERT_TRUE(disk.step());
  run();
  EXPECT_EQ(changes_at_nodes(), 1U);
  EXPECT_TRUE(change->empty()) << "its end is not on the disk yet";
  let_go();
  ASSERT_EQ(change->size(), 1U);
  EXPECT_EQ(change->front().status, 201U);
}

TEST_F(disk_test, shows_how_far_a_task_is_while_it_waits) {
  const auto begun = start("POST", cas, vendor, {{"vmw-task", "true"}});
  ASSERT_TRUE(disk.step());
  run();
  ASSERT_EQ(begun->size(), 1U);
  const std::string id(value_of(begun->front()).as_string());
  EXPECT_EQ(task(id).at("progress").at("completed"), 1);
  EXPECT_EQ(task(id).at("status").as_string(), "RUNNING");
  let_go();
  const auto ended = start("GET", "/cis/tasks/" + id);
  EXPECT_TRUE(ended->empty()) << "its result is on the disk";
  let_go();
  EXPECT_EQ(object_of(ended->at(0)).at("status").as_string(), "SUCCEEDED");
}

TEST_F(disk_test, takes_only_so_many_who_wait) {
  disk.full = true;
  const auto refused = send("POST", clusters, R"({"id":"new","type":"trusted"})");
  expect_error(refused, 503, "SERVICE_UNAVAILABLE", "");
  ASSERT_EQ(refused.headers.size(), 1U);
  EXPECT_EQ(refused.headers[0].name, "Retry-After");
  ASSERT_EQ(audit.size(), 1U) << "who was refused a change is on record";
  EXPECT_EQ(audit[0].actor, "alice");
  EXPECT_EQ(audit[0].action, "http.POST");
  EXPECT_EQ(audit[0].outcome, "overloaded");
  expect_error(send("GET", "/cis/tasks"), 503, "SERVICE_UNAVAILABLE", "");
  EXPECT_EQ(audit.size(), 1U);
  EXPECT_EQ(send("GET", clusters).status, 200U);
}

TEST_F(disk_test, does_not_refuse_what_was_begun) {
  const auto change = start("POST", cas, vendor);
  disk.full = true;
  let_go();
  ASSERT_EQ(change->size(), 1U);
  EXPECT_EQ(change->front().status, 201U);
}

TEST_F(disk_test, is_not_waited_for_by_those_whose_passwords_are_checked) {
  const auto added = start("POST", "/custos/v1/users",
                           R"({"name":"bob","roles":["Auditor"],"password":"correct horse"})");
  ASSERT_TRUE(disk.step());
  let_go();
  ASSERT_EQ(added->size(), 1U);
  EXPECT_EQ(added->front().status, 201U) << added->front().body;
  http::request login;
  login.method = "POST";
  login.path = "/api/session";
  login.headers.push_back(
      {"Authorization",
       "Basic " + crypto::base64(as_bytes(std::string_view("bob:correct horse")))});
  unsigned status = 0;
  disk.beside(
      [&] { api->handle(std::move(login), [&](const http::response& a) { status = a.status; }); });
  EXPECT_EQ(status, 201U);
}

TEST_F(disk_test, is_waited_for_when_a_look_finds_another_node) {
  for (const auto& id : nodes())
    stands(id, {"n1", "n2", "n3", "n4"});
  stands("n4", {"n1", "n2", "n3", "n4"});
  const auto seen = start("GET", clusters + "/ta/status");
  run();
  EXPECT_EQ(disk.waiting(), 2U) << "the node, and the id of its cluster";
  EXPECT_EQ(members().size(), 3U);
  let_go();
  EXPECT_EQ(members().size(), 4U);
  ASSERT_EQ(seen->size(), 1U);
  EXPECT_THAT(seen->front().body, HasSubstr("n4"));
}

TEST_F(disk_test, gets_the_id_of_a_cluster_once_however_many_look) {
  for (int i = 0; i < 3; ++i) {
    const auto seen = start("GET", clusters + "/ta/status");
    run();
    EXPECT_EQ(seen->size(), 1U);
  }
  EXPECT_EQ(disk.waiting(), 1U);
  let_go();
}

} // namespace custos::test::disk_tests
