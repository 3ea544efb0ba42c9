// Tasks over restarts of the coordinator, cancelled ones, and how they are asked for.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::test::task_tests {

namespace {

using namespace std::chrono_literals;

const std::string ta = "/vcenter/trusted-infrastructure/trust-authority-clusters/ta";
const std::string cas = ta + "/attestation/tpm2/ca-certificates";
const std::string hosts_of_prod = "/custos/v1/clusters/prod/members";

class task_test : public coordinator_fixture {
protected:
  /// What still waits for silent members has to end before the actor system does.
  void TearDown() override {
    for (int i = 0; i < 5; ++i)
      advance(31s);
    coordinator_fixture::TearDown();
  }
  static std::string ca(const std::string& name) {
    return R"({"name":")" + name + R"(","cert_chain":{"cert_chain":["P"]}})";
  }
  /// Begins a change as a task, lets `moments` messages pass, kills the coordinator, and lets the
  /// next one finish. False: the task had ended before.
  bool survives(std::size_t moments, const std::string& method, const std::string& path,
                const std::string& body) {
    const auto begun = start(method, path, body, {{"vmw-task", "true"}});
    EXPECT_EQ(begun->size(), 1U) << "its id comes at once";
    const std::string id(value_of(begun->front()).as_string());
    for (std::size_t i = 0; i < moments; ++i)
      step();
    const bool had_ended = !coordinator::is_open(tasks->find(id).value());
    restart();
    run();
    const auto t = task(id);
    EXPECT_EQ(t.at("status").as_string(), "SUCCEEDED")
        << "killed after " << moments << " messages: " << bj::serialize(t);
    return !had_ended;
  }
  int changes() {
    int all = 0;
    for (const auto& id : nodes())
      all += at(id).changes;
    return all;
  }
};

} // namespace

TEST_F(task_test, creates_once_whenever_the_coordinator_is_killed) {
  int made = 0;
  for (std::size_t moments = 0;; ++moments) {
    const auto name = "v" + std::to_string(moments);
    const bool was_open = survives(moments, "POST", cas, ca(name));
    EXPECT_EQ(at("n1").objects.count("tpm-cas/" + name), 1U);
    EXPECT_EQ(changes(), ++made) << "killed after " << moments << " messages";
    if (!was_open)
      break;
  }
  EXPECT_GT(made, 3) << "it was killed in the middle, too";
}

TEST_F(task_test, edits_once_whenever_the_coordinator_is_killed) {
  int made = 0;
  for (auto* const node : {&at("n1"), &at("n2"), &at("n3")})
    node->objects["settings/settings"] = "{}";
  for (std::size_t moments = 0;; ++moments) {
    const bool was_open = survives(moments, "PATCH", ta + "/attestation/tpm2/settings",
                                   R"({"require_endorsement_keys":)" +
                                       std::string(moments % 2 ? "true" : "false") + "}");
    EXPECT_EQ(changes(), ++made) << "killed after " << moments << " messages";
    if (!was_open)
      break;
  }
  EXPECT_GT(made, 6);
}

TEST_F(task_test, avoids_a_node_that_has_failed_and_edits_once_although_a_restart_forgets_that) {
  for (const auto& id : nodes())
    at(id).objects["settings/settings"] = "{}";
  const auto path = ta + "/attestation/tpm2/settings";
  bool was_open = true;
  for (std::size_t moments = 0; was_open; ++moments) {
    at("n1").away = true;
    ASSERT_EQ(send("PATCH", path, R"({"require_endorsement_keys":true})").status, 204U);
    at("n1").away = false;
    const auto at_n2 = at("n2").changes;
    ASSERT_EQ(send("PATCH", path, R"({"require_endorsement_keys":false})").status, 204U);
    EXPECT_EQ(at("n2").changes, at_n2 + 1);
    const auto before = changes();
    was_open = survives(moments, "PATCH", path, R"({"require_endorsement_keys":true})");
    EXPECT_EQ(changes(), before + 1) << "killed after " << moments << " messages";
  }
}

TEST_F(task_test, holds_its_cluster_until_it_has_ended_also_after_a_restart) {
  at("n1").silent = at("n2").silent = at("n3").silent = true;
  const auto id = send_task("POST", cas, ca("v"));
  restart();
  EXPECT_EQ(task(id).at("status").as_string(), "RUNNING");
  expect_error(send("POST", cas, ca("w")), 500, "RESOURCE_BUSY", "cluster");
  at("n1").silent = at("n2").silent = at("n3").silent = false;
  restart();
  run();
  EXPECT_EQ(task(id).at("status").as_string(), "SUCCEEDED");
  EXPECT_EQ(send("POST", cas, ca("w")).status, 201U);
  ASSERT_FALSE(audit.empty());
  EXPECT_EQ(audit.front().actor, "alice") << "who began it";
}

TEST_F(task_test, that_nobody_waits_for_any_more_goes_on_all_the_same) {
  at("n1").silent = at("n2").silent = at("n3").silent = true;
  const auto asked = start("POST", cas, ca("v"));
  run();
  EXPECT_TRUE(asked->empty());
  at("n1").silent = at("n2").silent = at("n3").silent = false;
  restart();
  run();
  EXPECT_TRUE(asked->empty()) << "whoever asked is gone";
  EXPECT_EQ(at("n1").objects.count("tpm-cas/v"), 1U);
}

TEST_F(task_test, with_a_secret_has_failed_after_a_restart) {
  at("n1").silent = at("n2").silent = at("n3").silent = true;
  const auto id = send_task("PUT", ta + "/kms/providers/p/credential", R"("hunter2")");
  restart();
  const auto t = task(id);
  EXPECT_EQ(t.at("status").as_string(), "FAILED");
  const auto& message = t.at("error").at("messages").at(0).at("default_message").as_string();
  EXPECT_NE(std::string(message).find("send it again"), std::string::npos);
}

TEST_F(task_test, asks_hosts_again_only_if_they_had_not_answered) {
  at("h2").silent = true;
  const auto id = send_task("PATCH", "/vcenter/trusted-infrastructure/trusted-clusters/prod/"
                                     "services-applied-config");
  auto t = task(id);
  EXPECT_EQ(t.at("custos_targets").as_array().size(), 2U) << "as they come";
  EXPECT_EQ(t.at("progress").at("total"), 3);
  EXPECT_EQ(t.at("progress").at("completed"), 2);
  const auto h1 = at("h1").calls.size();
  at("h2").silent = false;
  restart();
  run();
  t = task(id);
  EXPECT_EQ(t.at("status").as_string(), "SUCCEEDED");
  EXPECT_EQ(t.at("custos_targets").as_array().size(), 3U);
  EXPECT_EQ(at("h1").calls.size(), h1) << "it has it already";
  const auto& twice = at("h2").calls;
  ASSERT_GE(twice.size(), 2U);
  EXPECT_EQ(twice[twice.size() - 2].headers, twice.back().headers) << "the same operation";
  EXPECT_EQ(twice[twice.size() - 2].body, twice.back().body);
}

TEST_F(task_test, is_blocked_while_only_dead_hosts_are_left) {
  insists = true;
  at("h2").away = true;
  const auto id = send_task("PATCH", "/vcenter/trusted-infrastructure/trusted-clusters/prod/"
                                     "services-applied-config");
  EXPECT_EQ(task(id).at("status").as_string(), "BLOCKED");
  at("h2").away = false;
  advance(251ms);
  EXPECT_EQ(task(id).at("status").as_string(), "SUCCEEDED");
}

TEST_F(task_test, can_be_cancelled) {
  at("h2").silent = true;
  const auto id = send_task("PATCH", "/vcenter/trusted-infrastructure/trusted-clusters/prod/"
                                     "services-applied-config");
  const std::map<std::string, std::string, std::less<>> cancel{{"action", "cancel"}};
  EXPECT_TRUE(task(id).at("cancelable").as_bool());
  expect_error(send("POST", "/cis/tasks/" + id), 400, "INVALID_ARGUMENT", "action");
  expect_error(send("POST", "/cis/tasks/nothing", "", cancel), 404, "NOT_FOUND", "task");
  EXPECT_EQ(send("POST", "/cis/tasks/" + id, "", cancel).status, 204U);
  EXPECT_EQ(audit.back().action, "task.cancel");
  advance(11'001ms);
  const auto t = task(id);
  EXPECT_EQ(t.at("status").as_string(), "FAILED");
  EXPECT_EQ(t.at("error").at("error_type").as_string(), "CANCELED");
  EXPECT_TRUE(t.at("custos_targets").at(0).at("ok").as_bool()) << "says who has it";
  EXPECT_FALSE(t.at("custos_targets").at(1).at("ok").as_bool());
  expect_error(send("POST", "/cis/tasks/" + id, "", cancel), 400, "UNSUPPORTED", "task");
}

TEST_F(task_test, is_found_by_the_filters_of_the_contract) {
  const auto id = send_task("POST", cas, ca("v"));
  send_task("GET", cas);
  const auto count = [&](const std::map<std::string, std::string, std::less<>>& query) {
    return object_of(send("GET", "/cis/tasks", "", query)).size();
  };
  EXPECT_EQ(count({}), 2U);
  EXPECT_EQ(count({{"tasks", id}}), 1U);
  EXPECT_EQ(count({{"operations", "create\ndelete"}}), 1U);
  EXPECT_EQ(count({{"status", "RUNNING"}}), 0U);
  EXPECT_EQ(count({{"targets", "ta"}, {"users", "alice"}}), 2U);
  const auto list = [&](const std::string& body) {
    return send("POST", "/cis/tasks", body, {{"action", "list"}});
  };
  EXPECT_EQ(object_of(list("")).size(), 2U);
  const auto found = object_of(
      list(R"({"filter_spec":{"services":["ti.tac.attestation.tpm2:CaCertificates"],)"
           R"("operations":["create"],"targets":[{"type":"ClusterComputeResource","id":"ta"}]},)"
           R"("result_spec":{"return_all":true,"exclude_result":true}})"));
  ASSERT_EQ(found.size(), 1U);
  EXPECT_FALSE(found.at(id).as_object().contains("result"));
  expect_error(list(R"({"filter_spec":{"states":[]}})"), 400, "INVALID_ARGUMENT",
               "/filter_spec/states");
  expect_error(send("POST", "/cis/tasks"), 400, "INVALID_ARGUMENT", "action");
}

} // namespace custos::test::task_tests
