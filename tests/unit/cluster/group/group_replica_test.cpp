// Seeded histories of three coordinators with crashes, pauses and partitions, on both logs.

#include "cluster/group/group_replica.hpp"
#include "tests/unit/cluster/replica/world.hpp"

#include <gtest/gtest.h>

namespace custos::cluster::group {

namespace {

constexpr raft::milliseconds group_step_ms = 20;

class simulated_group {
public:
  struct coordinator {
    std::shared_ptr<replica::test::crashing_store> store =
        std::make_shared<replica::test::crashing_store>();
    std::shared_ptr<test::memory_log_store> etcd;
    std::unique_ptr<group_replica> replica; ///< This is null while it is down.
    std::shared_ptr<tenure> held;
    std::vector<std::pair<raft::replica_id, bytes>> inbox;
    std::vector<store_outcome> outcomes;
    bool is_frozen = false;
    bool is_cut_off = false;
  };

  simulated_group(std::uint64_t seed, bool in_etcd) : random(seed) {
    rocksdb::write_batch first;
    replica::add_first_replica(first, write_roster_entry({"c1", "https://c1", 1}));
    add_head(first, {});
    add(1, first);
    for (const std::string name : {"c2", "c3"}) {
      result<raft::replica_id> id = make_error(errc::unavailable, "not yet");
      EXPECT_TRUE(wait_for([&] {
        return active() != nullptr && (id = active()->replica->add_member({name, name, 1})).ok();
      }));
      EXPECT_TRUE(wait_for([&] { return raft::find_member(members(), *id) != nullptr; }));
      rocksdb::write_batch joining;
      replica::add_joining_replica(joining, *id, members());
      add(*id, joining);
    }
    EXPECT_TRUE(wait_for([&] { return raft::voters_of(members()) == 3; }));
    EXPECT_TRUE(all.at(1).replica->move_log(in_etcd));
    EXPECT_TRUE(wait_for([&] { return all.at(1).replica->log().uses_store() == in_etcd; }));
  }

  const raft::membership& members() { return all.at(1).replica->membership(); }

  void start(coordinator& c) {
    c.etcd = std::make_shared<test::memory_log_store>(etcd_, now);
    c.replica = group_replica::open(
                    c.store, [this] { return now; }, [] {}, random())
                    .value();
  }

  void crash(coordinator& c) {
    c.replica.reset();
    c.inbox.clear();
    c.outcomes.clear();
    c.store->crash(random() % (c.store->buffered() + 1));
  }

  /// A frozen coordinator counts too, because it may continue at any moment.
  coordinator* active() {
    coordinator* out = nullptr;
    for (auto& [id, c] : all)
      if (c.held && c.held->is_valid()) {
        EXPECT_EQ(std::exchange(out, &c), nullptr) << "two are active at " << now;
      }
    return out;
  }

  void step() {
    now += group_step_ms;
    for (auto& [id, c] : all)
      if (c.replica && !c.is_frozen)
        run(id, c);
    active();
  }

  bool wait_for(const std::function<bool()>& condition, raft::milliseconds at_most = 10'000) {
    for (const auto end = now + at_most; now < end; step())
      if (condition())
        return true;
    return false;
  }

  raft::milliseconds now = 1000;
  std::mt19937_64 random;

private:
  void add(raft::replica_id id, const rocksdb::write_batch& content) {
    ASSERT_TRUE(all[id].store->write(content, rocksdb::durability::synced));
    start(all[id]);
  }

  void run(raft::replica_id id, coordinator& c) {
    for (const auto& [from, frame] : std::exchange(c.inbox, {}))
      c.replica->received(from, frame);
    for (auto& outcome : std::exchange(c.outcomes, {}))
      c.replica->job_done(std::move(outcome));
    if (c.etcd->take_change())
      c.replica->store_changed();
    auto effects = c.replica->step().value();
    c.held = c.replica->active();
    c.etcd->is_cut_off = c.is_cut_off;
    for (const auto& job : effects.jobs)
      c.outcomes.push_back(test::sealed_with_test_key(c.etcd).perform(job));
    for (auto& [to, frame] : effects.frames)
      if (const auto peer = all.find(to);
          peer != all.end() && peer->second.replica && !c.is_cut_off && !peer->second.is_cut_off)
        peer->second.inbox.emplace_back(id, std::move(frame));
  }

  test::store_content etcd_;

public:
  std::map<raft::replica_id, coordinator> all;
};

std::uint64_t counter_of(tenure& held) {
  const auto found = held.store("db")->get("counter").value();
  return found ? std::stoull(std::string(as_text(*found))) : 0;
}

result<void> count_up(tenure& held) {
  const auto next = std::to_string(counter_of(held) + 1);
  rocksdb::write_batch batch;
  batch.put("counter", std::string_view(next));
  batch.put("counted/" + next, std::string_view());
  return held.store("db")->write(batch, rocksdb::durability::buffered);
}

void disturb(simulated_group& group) {
  auto& c = std::next(group.all.begin(), static_cast<long>(group.random() % 3))->second;
  const auto what = group.random() % 8;
  if (what == 0 && c.replica)
    group.crash(c);
  else if (!c.replica)
    group.start(c);
  c.is_frozen = what == 1;
  c.is_cut_off = what == 2;
}

class group_replica_test : public testing::TestWithParam<bool> {};

} // namespace

TEST_P(group_replica_test, never_has_two_active_and_keeps_every_committed_change) {
  for (std::uint64_t seed = 1; seed <= 8 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    simulated_group group(seed, GetParam());
    std::uint64_t committed = 0;
    std::set<raft::log_index> claims;
    for (int i = 0; i < 4000; ++i, group.step()) {
      if (group.random() % 60 == 0)
        disturb(group);
      auto* const c = group.active();
      if (c == nullptr || c->is_frozen || group.random() % 8 != 0)
        continue;
      claims.insert(c->held->claim());
      ASSERT_GE(counter_of(*c->held), committed);
      if (!c->held->has_unapplied())
        committed = counter_of(*c->held);
      ASSERT_TRUE(count_up(*c->held));
    }
    for (auto& [id, c] : group.all) {
      c.is_frozen = c.is_cut_off = false;
      if (!c.replica)
        group.start(c);
    }
    ASSERT_TRUE(group.wait_for([&] { return group.active() != nullptr; }, 15'000));
    auto& last = *group.active()->held;
    EXPECT_GE(counter_of(last), committed);
    EXPECT_EQ(last.store("db")->scan("counted/").value().size(), counter_of(last));
    EXPECT_GT(committed, 0U);
    EXPECT_GT(claims.size(), 1U);
  }
}

TEST_P(group_replica_test, takes_over_within_eight_seconds_of_a_crash) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    simulated_group group(seed, GetParam());
    ASSERT_TRUE(group.wait_for([&] { return group.active() != nullptr; }));
    const auto old = group.active()->held;
    group.crash(*group.active());
    EXPECT_TRUE(group.wait_for([&] { return group.active() != nullptr; }, 8000)) << seed;
    EXPECT_EQ(count_up(*old).failure().code, errc::unavailable);
  }
}

TEST_P(group_replica_test, keeps_the_active_coordinator_through_a_short_pause) {
  for (std::uint64_t seed = 1; seed <= 16; ++seed) {
    simulated_group group(seed, GetParam());
    ASSERT_TRUE(group.wait_for([&] {
      const auto* const c = group.active();
      return c != nullptr && c->replica->active_member() != 0;
    }));
    auto& first = *group.active();
    const auto is_deposed = [held = first.held] { return !held->is_valid(); };
    for (auto& [id, c] : group.all)
      c.is_frozen = &c == &first || seed > 8; // Virtual machines of one host pause together.
    EXPECT_FALSE(group.wait_for(is_deposed, 1200)) << "seed " << seed;
    for (auto& [id, c] : group.all)
      c.is_frozen = false;
    EXPECT_FALSE(group.wait_for(is_deposed)) << "seed " << seed;
  }
}

TEST_P(group_replica_test, hands_over_its_last_changes_without_a_wait_when_it_retires) {
  simulated_group group(1, GetParam());
  ASSERT_TRUE(group.wait_for([&] { return group.active() != nullptr; }));
  auto& first = *group.active();
  ASSERT_TRUE(count_up(*first.held));
  first.replica->retire();
  ASSERT_TRUE(group.wait_for([&] { return first.replica->has_retired(); }, 3000));
  group.crash(first);
  ASSERT_TRUE(group.wait_for([&] { return group.active() != nullptr; },
                             GetParam() ? lease_life_ms + 1500 : 2500));
  EXPECT_EQ(counter_of(*group.active()->held), 1U);
}

INSTANTIATE_TEST_SUITE_P(on_both_logs, group_replica_test, testing::Bool());

TEST(group_removal, does_not_count_on_a_member_that_has_just_stopped) {
  simulated_group group(1, false);
  ASSERT_TRUE(group.wait_for([&] { return group.active() == &group.all.at(1); }));
  auto& leader = *group.active()->replica;
  const auto running = std::next(group.all.begin())->first;
  const auto stopped = group.all.rbegin()->first;
  group.crash(group.all.at(stopped));
  group.step(); // Its last frames arrive.
  const auto asked_at = group.now;
  ASSERT_TRUE(group.wait_for([&] { return leader.can_spare(stopped, asked_at); }, 1000));
  EXPECT_FALSE(leader.remove_member(running, asked_at));
  ASSERT_TRUE(leader.remove_member(stopped, asked_at));
  EXPECT_TRUE(group.wait_for([&] { return leader.membership().size() == 2; }));
}

TEST(group_on_etcd, lets_a_standby_remove_the_only_voter) {
  simulated_group group(1, true);
  ASSERT_TRUE(group.wait_for([&] { return group.active() == &group.all.at(1); }));
  auto& [last_id, last] = *group.all.rbegin();
  group.crash(last);
  ASSERT_TRUE(group.active()->replica->remove_member(last_id, group.now));
  ASSERT_TRUE(group.wait_for([&] { return raft::voters_of(group.members()) == 1; }));
  ASSERT_TRUE(raft::is_voter(group.members(), 1));
  group.crash(group.all.at(1));
  ASSERT_TRUE(group.wait_for([&] { return group.active() != nullptr; }));
  auto& left = *group.active()->replica;
  ASSERT_TRUE(left.remove_member(1, group.now));
  ASSERT_TRUE(group.wait_for([&] { return left.membership().size() == 1; }));
  EXPECT_EQ(raft::voters_of(left.membership()), 1U);
}

TEST(group_move, keeps_the_active_coordinator_even_if_it_is_slower_than_the_others) {
  for (std::uint64_t seed = 1; seed <= 16; ++seed) {
    simulated_group group(seed, false);
    auto& first = group.all.at(1);
    if (seed > 8) // The others then wait for this one before they take the lease.
      group.crash(group.all.rbegin()->second);
    ASSERT_TRUE(first.replica->move_log(true));
    const auto held = first.held;
    ASSERT_NE(held, nullptr);
    for (const auto end = group.now + 6000; group.now < end; group.step())
      first.is_frozen = (group.now / group_step_ms + seed) % 4 != 0;
    EXPECT_TRUE(first.replica->log().uses_store());
    EXPECT_TRUE(held->is_valid()) << "seed " << seed;
  }
}

TEST(group_move, keeps_the_active_coordinator_when_the_log_leaves_etcd) {
  for (std::uint64_t seed = 1; seed <= 16; ++seed) {
    simulated_group group(seed, true);
    auto& first = group.all.at(1);
    const auto& log = first.replica->log();
    ASSERT_TRUE(group.wait_for([&] { return log.leader() == 1 && group.active() == &first; }));
    if (seed > 8)
      group.crash(group.all.rbegin()->second);
    const auto held = first.held;
    ASSERT_TRUE(first.replica->move_log(false));
    EXPECT_FALSE(group.wait_for([&] { return !held->is_valid(); })) << "seed " << seed;
    EXPECT_FALSE(log.uses_store());
  }
}

TEST(group_state, ignores_batches_that_are_repeated_late_or_of_an_earlier_claim) {
  state_head head;
  rocksdb::write_batch change;
  change.put("key", std::string_view("value"));
  const auto takes = [&](raft::log_index index, const bytes& command) {
    rocksdb::write_batch out;
    EXPECT_TRUE(apply_command(head, index, command, out));
    return !out.empty();
  };
  takes(2, claim_command(1, 11));
  EXPECT_FALSE(head.must_wait);
  EXPECT_FALSE(takes(3, batch_command(2, 2, change)));
  EXPECT_TRUE(takes(4, batch_command(2, 1, change)));
  EXPECT_FALSE(takes(5, batch_command(2, 1, change)));
  takes(6, claim_command(2, 22));
  EXPECT_TRUE(head.must_wait);
  EXPECT_FALSE(takes(7, batch_command(2, 2, change)));
  takes(8, claim_command(2, 33));
  EXPECT_TRUE(head.must_wait) << "member 2 restarted before it had waited for member 1";
}

} // namespace custos::cluster::group
