#include "tests/unit/cluster/log/memory_log_store.hpp"

#include <gmock/gmock.h>

namespace custos::cluster::test {

namespace {

class sealed_log_test : public testing::Test {
protected:
  sealed_log_test() {
    for (const auto* const text : {"first secret", "second secret", "third secret"})
      end = sync(log, end, text).value().reached;
  }

  static result<synced> sync(const sealed_log& with, const chain_position& from,
                             std::string_view command = {}) {
    sync_job job{1, from, {}};
    if (!command.empty())
      job.entries.push_back({1, raft::entry_kind::command,
                             std::make_shared<const bytes>(to_bytes(command)), nullptr});
    return std::get<result<synced>>(with.perform(job));
  }

  static void expect_refusal(const result<synced>& outcome, const char* text) {
    ASSERT_FALSE(outcome);
    EXPECT_EQ(outcome.failure().check, log_refused_check);
    EXPECT_THAT(outcome.failure().message, testing::HasSubstr(text));
  }

  raft::milliseconds now = 0;
  store_content content;
  stored_era& stored = content.eras[1];
  std::shared_ptr<log_store> store = std::make_shared<memory_log_store>(content, now);
  sealed_log log = sealed_with_test_key(store);
  const chain_position start = first_position(1, 10);
  chain_position end = start;
};

} // namespace

TEST_F(sealed_log_test, returns_the_entries_and_stores_nothing_readable) {
  const auto found = sync(log, start).value();
  ASSERT_EQ(found.entries.size(), 3U);
  EXPECT_EQ(as_text(*found.entries[1].command), "second secret");
  EXPECT_EQ(found.reached.hash, end.hash);
  for (const auto& [index, record] : stored.records)
    EXPECT_EQ(as_text(record).find("secret"), std::string_view::npos);
}

TEST_F(sealed_log_test, appends_only_at_the_end) {
  const auto late = sync(log, start, "late").value();
  EXPECT_FALSE(late.appended);
  EXPECT_EQ(late.reached.index, 13U);
}

TEST_F(sealed_log_test, refuses_every_changed_byte) {
  for (auto& byte : stored.records.at(12)) {
    byte ^= 1U;
    expect_refusal(sync(log, start), "entry 12 in etcd was changed");
    byte ^= 1U;
  }
}

TEST_F(sealed_log_test, refuses_a_dropped_entry) {
  stored.records.erase(13);
  expect_refusal(sync(log, start), "lacks the entry after 12");
  stored.records.erase(11);
  expect_refusal(sync(log, start), "lacks entry 11");
}

TEST_F(sealed_log_test, refuses_reordered_entries) {
  std::swap(stored.records.at(11), stored.records.at(12));
  expect_refusal(sync(log, start), "belongs elsewhere");
}

TEST_F(sealed_log_test, refuses_the_entries_of_another_cluster) {
  expect_refusal(sync(sealed_with_test_key(store, 8), start), "belongs elsewhere");
}

TEST_F(sealed_log_test, refuses_a_rollback_and_a_different_continuation) {
  const auto before = stored;
  const auto later = sync(log, end, "fourth").value().reached;
  stored = before;
  expect_refusal(sync(log, later, "fifth"), "rolled back");
  const auto fork = sync(log, end, "another fourth").value().reached;
  expect_refusal(sync(log, later), "another entry 14");
  ASSERT_TRUE(sync(log, fork, "another fifth"));
  expect_refusal(sync(log, later), "entry 15 in etcd was changed");
}

} // namespace custos::cluster::test
