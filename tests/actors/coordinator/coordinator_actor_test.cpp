// The coordinator actor itself. The other tests of this folder use a double in its place.

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/coordinator_actor.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::coordinator_actor_tests {

namespace {

using namespace std::chrono_literals;

const std::string clusters = "/custos/v1/clusters";
const std::string cas = "/vcenter/trusted-infrastructure/trust-authority-clusters/ta/attestation/"
                        "tpm2/ca-certificates";
const std::string vendor = R"({"name":"v","cert_chain":{"cert_chain":["P"]}})";

std::string new_cluster(std::size_t number) {
  return R"({"type":"trusted","id":"c)" + std::to_string(number) + R"("})";
}

/// A group that has no store, and refuses every change.
class single_group final : public coordinator_group {
public:
  group_status status() const override { return {}; }
  std::shared_ptr<rocksdb::kv_store> task_store() const override { return nullptr; }
  result<std::string> identity_proof() const override { return refusal(); }
  result<void> check_peer(const crypto::certificate&) const override { return refusal(); }
  result<std::string> admit(const std::string&, const std::string&, std::uint16_t,
                            const std::string&) override {
    return refusal();
  }
  result<void> remove(const std::string&) override { return refusal(); }
  result<void> move_log(bool) override { return refusal(); }
  result<protocol::rekey_order> rekey_order_for(const std::string&) override { return refusal(); }

private:
  static error refusal() { return make_error(errc::not_found, "the group has no such member"); }
};

class coordinator_actor_test : public test::coordinator_fixture {
protected:
  coordinator_actor_test() { spawn(); }

  /// Spawns an actor whose stores refuse all other writers, as those of a real coordinator do.
  void spawn(audience watching = {}) {
    address = std::make_shared<actor_address>();
    const auto may_write = [at = address] { return at->may_write(); };
    known = inventory::open(with_one_writer(inventory_disk, may_write)).value();
    if (known->clusters().empty()) {
      ASSERT_TRUE(known->add_cluster({"ta", cluster_type::trust_authority}).ok());
      for (const auto& node : nodes())
        add("ta", node);
    }
    tasks = task_book::open(with_one_writer(task_disk, may_write), [] { return now; }).value();
    coordinator_dependencies given;
    given.ports = ports();
    given.ports.group = &group;
    given.ports.begin_in_group = [this](job work) {
      group_changes.push_back(std::move(work));
      return true;
    };
    given.address = address;
    given.targets_of = [this](const auto& members) { return targets_of(members); };
    given.limits_of = [](const fan_out_order&) { return fan_out_limits(); };
    given.watching = std::move(watching);
    given.each_round = [this](const rooms&) { rounds_on_actor += address->is_current() ? 1 : 0; };
    given.announce = [this] {
      EXPECT_FALSE(address->is_current()) << "it would wait for the disk";
      ++announcements;
    };
    given.has_own_thread = false;
    const running_coordinator running(system, std::move(given));
    api = running.api;
    actor = own(running.actor);
  }

  void stop() {
    tasks->close();
    address->close();
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    run();
  }

  void start_timers() { ASSERT_TRUE(ask<coordinator_started>(actor, start_coordinator{}).ok()); }

  /// Returns how many calls of this method the nodes have got.
  std::size_t calls_at_nodes(const std::string& method) {
    std::size_t out = 0;
    for (const auto& node : nodes())
      out += at(node).count(method);
    return out;
  }

  std::shared_ptr<rocksdb::kv_store> inventory_disk = rocksdb::make_memory_store();
  std::shared_ptr<rocksdb::kv_store> task_disk = rocksdb::make_memory_store();
  std::shared_ptr<actor_address> address;
  coordinator_actor_api actor;
  single_group group;
  std::vector<job> group_changes;
  int rounds_on_actor = 0;
  int announcements = 0;
};

} // namespace

TEST_F(coordinator_actor_test, makes_a_change_while_reads_see_the_last_snapshot) {
  const auto change = start("POST", clusters, new_cluster(1));
  const auto read = start("GET", clusters);
  EXPECT_TRUE(change->empty());
  ASSERT_EQ(read->size(), 1U) << "a read does not wait for the actor";
  EXPECT_THAT(read->front().body, testing::Not(testing::HasSubstr("c1")));
  run();
  ASSERT_EQ(change->size(), 1U);
  EXPECT_EQ(change->front().status, 201U) << change->front().body;
  EXPECT_THAT(send("GET", clusters).body, testing::HasSubstr("c1"));
}

TEST_F(coordinator_actor_test, is_the_only_one_that_may_write) {
  EXPECT_EQ(known->add_cluster({"other", cluster_type::trusted}).failure().code, errc::internal);
  EXPECT_EQ(known->clusters().size(), 1U);
}

TEST_F(coordinator_actor_test, resumes_a_change_after_its_fan_outs) {
  const auto id = send_task("POST", cas, vendor);
  EXPECT_EQ(calls_at_nodes("PUT"), 1U);
  EXPECT_EQ(task(id).at("status"), "SUCCEEDED");
  const auto stored = task_book::open(task_disk, [] { return now; }).value();
  EXPECT_EQ(stored->find(id)->state, task_state::succeeded) << "only the actor can have stored it";
}

TEST_F(coordinator_actor_test, makes_other_changes_while_one_waits_for_a_node) {
  for (const auto& node : nodes())
    at(node).silent = true;
  const auto waiting = start("POST", cas, vendor);
  run();
  EXPECT_EQ(send("POST", clusters, new_cluster(1)).status, 201U);
  EXPECT_TRUE(waiting->empty());
}

TEST_F(coordinator_actor_test, makes_other_changes_while_one_waits_for_the_group) {
  const auto waiting = start("DELETE", "/custos/v1/coordinators/other");
  run();
  ASSERT_EQ(group_changes.size(), 1U);
  EXPECT_EQ(send("POST", clusters, new_cluster(1)).status, 201U);
  EXPECT_TRUE(waiting->empty());
  std::exchange(group_changes, {}).front()();
  run();
  EXPECT_EQ(waiting->at(0).status, 404U);
}

TEST_F(coordinator_actor_test, refuses_calls_beyond_its_limit_and_then_takes_them_again) {
  std::vector<answers> waiting;
  waiting.reserve(actor_calls_max);
  for (std::size_t i = 0; i < actor_calls_max; ++i)
    waiting.push_back(start("POST", clusters, new_cluster(i)));
  const auto refused = start("POST", clusters, new_cluster(actor_calls_max));
  ASSERT_EQ(refused->size(), 1U);
  EXPECT_EQ(refused->front().status, 503U);
  run();
  for (const auto& one : waiting)
    EXPECT_EQ(one->at(0).status, 201U);
  EXPECT_EQ(send("POST", clusters, new_cluster(actor_calls_max)).status, 201U);
}

TEST_F(coordinator_actor_test, runs_its_timers_once_it_is_started) {
  advance(60s);
  EXPECT_EQ(announcements + rounds_on_actor, 0);
  start_timers();
  EXPECT_EQ(announcements, 1);
  EXPECT_EQ(rounds_on_actor, 1);
  for (int second = 0; second < 30; ++second)
    advance(1s);
  EXPECT_EQ(announcements, 16);
  EXPECT_EQ(rounds_on_actor, 3);
}

TEST_F(coordinator_actor_test, polls_the_members_only_for_an_audience) {
  at("n2").away = true;
  start_timers();
  EXPECT_EQ(events->silent_members("ta"), 0U);
  stop();
  audience webhook;
  webhook.has_webhook = true;
  spawn(webhook);
  start_timers();
  EXPECT_EQ(events->silent_members("ta"), 1U);
}

TEST_F(coordinator_actor_test, begins_no_waiting_change_once_it_is_closed) {
  start_timers();
  const auto change = start("POST", clusters, new_cluster(1));
  stop();
  advance(60s);
  EXPECT_TRUE(change->empty());
  EXPECT_EQ(known->clusters().size(), 1U);
  EXPECT_EQ(announcements, 1);
}

TEST_F(coordinator_actor_test, takes_up_an_unfinished_task_when_it_starts) {
  for (const auto& node : nodes())
    at(node).silent = true;
  const auto id = send_task("POST", cas, vendor);
  stop();
  for (const auto& node : nodes())
    at(node).silent = false;
  spawn();
  EXPECT_EQ(task(id).at("status"), "PENDING");
  start_timers();
  EXPECT_EQ(task(id).at("status"), "SUCCEEDED");
}

} // namespace custos::coordinator::coordinator_actor_tests
