#include "actors/audit/audit_actor.hpp"

#include "actors/audit/strangers.hpp"
#include "actors/audit/verification.hpp"
#include "tests/actors/deterministic.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <csignal>
#include <filesystem>
#include <sys/resource.h>

namespace custos::audit {
namespace {

constexpr std::int64_t now = 1'800'000'000;

class audit_actor_test : public custos::test::deterministic {
protected:
  audit_actor_test()
      : directory(std::filesystem::temp_directory_path() /
                  ("custos-audit-actor-" + crypto::hex(crypto::random_bytes(8)))),
        gauges(std::make_shared<audit_gauges>()) {
    auto log = audit_log::open(directory, now);
    EXPECT_TRUE(log) << log.failure().message;
    service = own(spawn_audit_scheduled(system, *std::move(log), given()));
  }
  ~audit_actor_test() override {
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  }
  audit_dependencies given() {
    return {[] { return now; }, gauges, records,
            [this](std::string_view text) { complaints.emplace_back(text); }};
  }
  static audit_append append(std::string action = "key.generate") {
    return {{"host-7", "192.0.2.7:1", std::move(action), "vault", "ok", ""}};
  }
  std::uint64_t lines_on_disk() {
    const auto found = verify_log({directory});
    EXPECT_TRUE(found) << found.failure().message;
    return found ? found->lines : 0;
  }

  std::filesystem::path directory;
  std::shared_ptr<audit_gauges> gauges;
  std::shared_ptr<inbox> records = std::make_shared<inbox>(gauges);
  std::vector<std::string> complaints;
  audit_api service;
};

TEST_F(audit_actor_test, acknowledges_what_is_on_disk) {
  const auto done = ask<audit_appended>(service, append());
  ASSERT_TRUE(done) << done.failure().message;
  EXPECT_EQ(done->sequence, 1U);
  EXPECT_EQ(lines_on_disk(), 1U);
  EXPECT_EQ(ask<audit_appended>(service, append())->sequence, 2U);
  EXPECT_EQ(gauges->records, 2U);
  EXPECT_TRUE(complaints.empty());
}

TEST_F(audit_actor_test, can_wait_for_a_copy_before_it_acknowledges) {
  const auto awaited = std::make_shared<std::vector<std::uint64_t>>();
  auto waiting = given();
  waiting.records = nullptr;
  waiting.await_copy = [awaited](std::uint64_t sequence) {
    awaited->push_back(sequence);
    return sequence != 2;
  };
  const auto log = own(spawn_audit_scheduled(
      system, audit_log::open(directory / "copied", now).value(), std::move(waiting)));
  EXPECT_TRUE(ask<audit_appended>(log, append()));
  EXPECT_EQ(ask<audit_appended>(log, append()).failure().code, errc::unavailable);
  EXPECT_TRUE(ask<audit_appended>(log, append()));
  EXPECT_EQ(*awaited, (std::vector<std::uint64_t>{1, 2, 4})) << "record 3 is audit.withheld";
}

TEST_F(audit_actor_test, one_sync_serves_all_who_wait) {
  std::vector<answer<audit_appended>> waiting;
  for (int i = 0; i < 100; ++i)
    waiting.push_back(post<audit_appended>(service, append()));
  run();
  for (std::size_t i = 0; i < waiting.size(); ++i) {
    ASSERT_TRUE(waiting[i]->has_value());
    ASSERT_TRUE((*waiting[i])->ok());
  }
  EXPECT_EQ(lines_on_disk(), 100U);
  EXPECT_EQ(gauges->records, 100U);
  EXPECT_LT(gauges->syncs, 10U);
}

TEST_F(audit_actor_test, records_of_other_threads_are_written_together_before_they_are_told) {
  const auto record = recorder_of(service, records);
  std::vector<bool> told;
  for (int i = 0; i < 3; ++i)
    record(append().record, [&](bool on_record) {
      told.push_back(on_record);
      EXPECT_EQ(lines_on_disk(), 3U);
    });
  EXPECT_TRUE(told.empty());
  run();
  EXPECT_EQ(told, std::vector<bool>(3, true));
  EXPECT_EQ(gauges->syncs, 1U);
}

TEST_F(audit_actor_test, records_that_nobody_waits_for_share_a_sync) {
  const auto record = recorder_of(service, records);
  for (int i = 0; i < 3; ++i) {
    record(append().record, nullptr);
    run();
  }
  EXPECT_EQ(lines_on_disk(), 0U);
  advance(std::chrono::milliseconds(10));
  EXPECT_EQ(lines_on_disk(), 3U);
  EXPECT_EQ(gauges->syncs, 1U);

  record(append().record, nullptr);
  bool told = false;
  record(append().record, [&](bool on_record) { told = on_record; });
  run();
  EXPECT_TRUE(told);
  EXPECT_EQ(lines_on_disk(), 5U);
  EXPECT_EQ(gauges->syncs, 2U);
}

TEST_F(audit_actor_test, a_reader_waits_until_earlier_records_are_on_disk) {
  const std::chrono::steady_clock::time_point past;
  EXPECT_TRUE(records->await_flush(past));
  recorder_of(service, records)(append().record, nullptr);
  run();
  EXPECT_FALSE(records->await_flush(past));
  advance(std::chrono::milliseconds(10));
  EXPECT_TRUE(records->await_flush(past));
  EXPECT_EQ(gauges->sequence, 1U);
}

TEST_F(audit_actor_test, a_rush_of_records_that_nobody_waits_for_takes_few_syncs) {
  using std::chrono::milliseconds;
  const auto record = recorder_of(service, records);
  for (int i = 0; i < 200; ++i) {
    record(append().record, nullptr);
    run();
    advance(milliseconds(1));
    EXPECT_GE(gauges->records + 51, static_cast<std::uint64_t>(i)) << "none waits longer";
  }
  EXPECT_LE(gauges->syncs, 6U);
  advance(milliseconds(50));
  advance(milliseconds(10));
  record(append().record, nullptr);
  run();
  advance(milliseconds(5));
  EXPECT_EQ(lines_on_disk(), 201U) << "the rush is over";
}

TEST_F(audit_actor_test, records_of_other_threads_are_written_before_the_end) {
  const auto record = recorder_of(service, records);
  int told = 0;
  const auto count = [&](bool on_record) { told += on_record ? 1 : 0; };
  record(append().record, count);
  EXPECT_TRUE(ask<drained>(service, drain{}));
  EXPECT_EQ(told, 1);
  record(append().record, count);
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  run();
  EXPECT_EQ(told, 2);
  record(append().record, count);
  run();
  EXPECT_EQ(told, 2) << "nobody writes it, and nobody says so";
  EXPECT_EQ(lines_on_disk(), 2U);
}

TEST_F(audit_actor_test, records_without_answer_are_written_too) {
  caf::anon_send(service, append().record);
  run();
  EXPECT_EQ(lines_on_disk(), 1U);
  caf::anon_send(service, append().record);
  EXPECT_TRUE(ask<drained>(service, drain{}));
  EXPECT_EQ(lines_on_disk(), 2U);
}

TEST_F(audit_actor_test, what_was_accepted_is_written_before_the_end) {
  for (std::size_t i = 0; i < 5; ++i)
    caf::anon_send(service, append().record);
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  run();
  EXPECT_EQ(lines_on_disk(), 5U);
}

TEST_F(audit_actor_test, strangers_cannot_fill_the_log) {
  const audit_record refusal{"anonymous", "192.0.2.9:1", "http.GET", "/", "unauthenticated", ""};
  const auto record = recorder_of(service, records);
  unsigned told = 0;
  for (unsigned i = 0; i < 1000; ++i) {
    caf::anon_send(service, refusal);
    record(refusal, [&](bool on_record) { told += on_record ? 1U : 0U; });
    EXPECT_TRUE(ask<audit_appended>(service, audit_append{refusal})) << "whoever waits is answered";
  }
  EXPECT_EQ(told, 1000U);
  EXPECT_EQ(lines_on_disk(), stranger_records_max);
  EXPECT_EQ(ask<audit_appended>(service, append())->sequence, stranger_records_max + 1);
  advance(std::chrono::seconds(stranger_interval_s));
  EXPECT_EQ(lines_on_disk(), stranger_records_max + 2) << "one record about all others";
  advance(std::chrono::seconds(10 * stranger_interval_s));
  EXPECT_EQ(lines_on_disk(), stranger_records_max + 2);
}

/// The log does not run: it waits for the disk.
TEST_F(audit_actor_test, strangers_are_counted_while_the_disk_is_busy) {
  const audit_record refusal{"anonymous", "192.0.2.9:1", "http.GET", "/", "unauthenticated", ""};
  const auto record = recorder_of(service, records);
  for (unsigned i = 0; i < 1000; ++i)
    record(refusal, nullptr);
  record(append().record, nullptr);
  advance(std::chrono::milliseconds(10));
  EXPECT_EQ(lines_on_disk(), stranger_records_max + 1);
  advance(std::chrono::seconds(stranger_interval_s));
  EXPECT_EQ(lines_on_disk(), stranger_records_max + 2) << "one record about all others";
}

TEST_F(audit_actor_test, what_finds_no_place_while_the_disk_is_busy_is_told_of) {
  const auto record = recorder_of(service, records);
  for (std::size_t i = 0; i < waiting_records_max + 3; ++i)
    record(append().record, nullptr);
  EXPECT_FALSE(gauges->writable);
  advance(std::chrono::milliseconds(10));
  EXPECT_EQ(lines_on_disk(), waiting_records_max + 1);
  EXPECT_EQ(gauges->lost_records, 3U);
  EXPECT_EQ(complaints.size(), 1U);
  EXPECT_TRUE(gauges->writable);
  EXPECT_EQ(ask<audit_appended>(service, append())->sequence, waiting_records_max + 2)
      << "told once";
}

TEST_F(audit_actor_test, counted_strangers_are_told_at_the_end) {
  const audit_record refusal{"anonymous", "192.0.2.9:1", "http.GET", "/", "unauthenticated", ""};
  for (unsigned i = 0; i < stranger_records_max + 5; ++i)
    caf::anon_send(service, refusal);
  EXPECT_TRUE(ask<drained>(service, drain{}));
  EXPECT_EQ(lines_on_disk(), stranger_records_max + 1);
}

TEST_F(audit_actor_test, a_full_disk_is_told_to_whoever_waits_and_recorded_later) {
  ASSERT_TRUE(ask<audit_appended>(service, append()));
  const auto previous_handler = std::signal(SIGXFSZ, SIG_IGN);
  rlimit previous{};
  ::getrlimit(RLIMIT_FSIZE, &previous);
  const rlimit full{10, previous.rlim_max};
  ::setrlimit(RLIMIT_FSIZE, &full);
  const auto refused = ask<audit_appended>(service, append("lost"));
  caf::anon_send(service, append("lost").record);
  std::optional<bool> told;
  recorder_of(service, records)(append("lost").record, [&](bool on_record) { told = on_record; });
  const auto drained_badly = ask<drained>(service, drain{});
  ::setrlimit(RLIMIT_FSIZE, &previous);
  std::signal(SIGXFSZ, previous_handler);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.failure().code, errc::storage_failure);
  EXPECT_FALSE(drained_badly);
  EXPECT_FALSE(gauges->writable);
  EXPECT_EQ(told, false);
  EXPECT_EQ(gauges->lost_records, 3U);
  EXPECT_EQ(gauges->write_failures, 2U);
  EXPECT_EQ(complaints.size(), 2U);
  const auto after = ask<audit_appended>(service, append("after"));
  ASSERT_TRUE(after) << after.failure().message;
  EXPECT_EQ(after->sequence, 3U) << "the second record tells of the loss";
  EXPECT_TRUE(gauges->writable);
  EXPECT_EQ(lines_on_disk(), 3U);
}

TEST_F(audit_actor_test, a_log_that_nobody_writes_is_back_by_itself) {
  const auto previous_handler = std::signal(SIGXFSZ, SIG_IGN);
  rlimit previous{};
  ::getrlimit(RLIMIT_FSIZE, &previous);
  const rlimit full{10, previous.rlim_max};
  ::setrlimit(RLIMIT_FSIZE, &full);
  EXPECT_FALSE(ask<audit_appended>(service, append()));
  advance(3 * retry_interval);
  EXPECT_FALSE(gauges->writable);
  EXPECT_EQ(complaints.size(), 1U) << "what was lost is told once";
  ::setrlimit(RLIMIT_FSIZE, &previous);
  std::signal(SIGXFSZ, previous_handler);
  advance(retry_interval);
  EXPECT_TRUE(gauges->writable);
  EXPECT_EQ(lines_on_disk(), 1U) << "which tells of the loss";
  EXPECT_EQ(gauges->lost_records, 1U);
}

class audit_signing_test : public custos::test::deterministic {
protected:
  audit_signing_test() {
    auto log = audit_log::open(directory.path, now, {}, test::signs(test::n1()));
    EXPECT_TRUE(log) << log.failure().message;
    service = own(spawn_audit_scheduled(system, *std::move(log),
                                        {[] { return now; }, gauges, nullptr,
                                         [](std::string_view text) { ADD_FAILURE() << text; }}));
  }
  void append(std::size_t records) {
    for (std::size_t i = 0; i < records; ++i)
      caf::anon_send(service, test::record());
    run();
  }
  chain_summary found() {
    verify_demands demands;
    demands.checkpoints = true;
    demands.anchors = {test::cluster().ca};
    auto whole = verify_log({directory.path}, demands);
    EXPECT_TRUE(whole) << whole.failure().message;
    return whole ? *std::move(whole) : chain_summary{};
  }

  test::temporary_directory directory;
  std::shared_ptr<audit_gauges> gauges = std::make_shared<audit_gauges>();
  audit_api service;
};

TEST_F(audit_signing_test, signs_after_so_many_records) {
  append(records_per_checkpoint - 1);
  EXPECT_EQ(found().checkpoints, 1U) << "that of the beginning";
  append(1);
  EXPECT_EQ(found().checkpoints, 2U);
  EXPECT_EQ(gauges->sequence, records_per_checkpoint + 2) << "on disk without anybody waiting";
  append(10);
  EXPECT_EQ(found().checkpoints, 2U);
}

TEST_F(audit_signing_test, signs_after_a_while_if_there_is_anything) {
  advance(checkpoint_interval * 2);
  EXPECT_EQ(found().lines, 1U);
  append(1);
  EXPECT_EQ(found().checkpoints, 1U);
  advance(checkpoint_interval + std::chrono::seconds(1));
  EXPECT_EQ(found().checkpoints, 2U);
  EXPECT_EQ(found().lines, 3U);
  advance(checkpoint_interval * 3);
  EXPECT_EQ(found().lines, 3U) << "a checkpoint alone needs no other";
}

TEST_F(audit_signing_test, signs_when_it_ends) {
  append(3);
  EXPECT_TRUE(ask<drained>(service, drain{}));
  EXPECT_EQ(found().checkpoints, 2U);
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  run();
  EXPECT_EQ(found().lines, 5U);
}

} // namespace
} // namespace custos::audit
