#include "actors/audit/copies.hpp"

#include "actors/audit/archive.hpp"
#include "actors/audit/copy_store.hpp"
#include "actors/audit/senders.hpp"
#include "actors/audit/site_export.hpp"
#include "actors/audit/trail.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <gmock/gmock.h>

namespace custos::audit {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::uint64_t small_file_bytes = 8192;

class audit_copies_test : public ::testing::Test {
protected:
  static copy_limits small_limits() { return {small_file_bytes, 0, 4, 3}; }

  /// Appends records to a signed log with small files, and returns the last record's number.
  std::uint64_t write(int records, const std::string& name = "log",
                      const std::string& action = "key.generate") {
    auto log =
        audit_log::open(folder.path / name, test::now, {small_file_bytes}, test::signs(test::n1()))
            .value();
    for (int i = 0; i < records; ++i) {
      log.append(test::record(action), test::now);
      EXPECT_TRUE(log.sync());
    }
    return log.head().sequence;
  }

  /// Returns a sender that is connected to the store as the node's route would connect it.
  copy_sender sender(const std::string& name = "log") {
    return {folder.path / name,
            [this](const std::string& query, std::string_view body) -> result<std::string> {
              if (query.empty())
                return document_of(copy_list{"n2", store->list("n1").value()});
              const auto copy = copy_number_of(query.substr(query.find('=') + 1, 1)).value();
              const bool continues = query.ends_with("&continues=1");
              CUSTOS_TRY(const auto stored, store->append("n1", copy, body, continues));
              if (std::exchange(loses_next_answer, false))
                return make_error(errc::timeout, "the answer was lost");
              return document_of(copy_list{"n2", {stored}});
            },
            [this] { ++reported_losses; }};
  }

  static void send_all(record_sender&& from, std::uint64_t through) {
    for (std::uint64_t round = 0; round <= through; ++round) {
      const auto sent = from.send(through);
      ASSERT_TRUE(sent) << sent.failure().message;
      if (*sent == through)
        return;
    }
    FAIL() << "the sender makes no progress";
  }

  /// Returns the copies as "first-last".
  std::vector<std::string> ranges() {
    std::vector<std::string> out;
    for (const auto kept = store->list(); const auto& one : kept.value())
      out.push_back(std::to_string(one.first) + "-" + std::to_string(one.last.sequence));
    return out;
  }

  std::string text_in(const fs::path& directory) {
    std::string out;
    for (const auto files = log_files(folder.path / directory); const auto& file : files.value())
      for (const auto& line : test::lines_of(file))
        out += line + "\n";
    return out;
  }

  /// Changes the action of a record in the file that is being written.
  void damage(const fs::path& directory, std::size_t line_number) {
    const auto file = folder.path / directory / active_file_name;
    auto lines = test::lines_of(file);
    auto& line = lines.at(line_number - 1);
    line[line.find("key.generate")] = 'K';
    std::ofstream out(file);
    for (const auto& one : lines)
      out << one << "\n";
  }

  site_trails assemble(bool with_original) {
    std::vector<log_piece> pieces;
    for (const auto kept = store->list(); const auto& one : kept.value())
      pieces.push_back({one.log, "n2", one.first, one.last.sequence,
                        [this, one](const auto& q) { return store->read(one.log, one.copy, q); }});
    if (with_original) {
      const auto last = last_record(original).value();
      const auto read = [this, last](const auto& q) { return read_page(original, q, last); };
      pieces.push_back({"n1", "", sequence_of(text_in(original)), last, read});
    }
    return assemble_trails(std::move(pieces));
  }

  static std::vector<std::string> gaps_of(const site_trails& site) {
    std::vector<std::string> out;
    for (const auto& gap : site.gaps)
      out.push_back(std::string(to_string(gap.kind)) + ": " + gap.message);
    return out;
  }

  collector_sender collector(const std::string& url = "https://logs.example.org/") {
    return {original, folder.path / "position", url,
            [this](std::string_view lines) -> result<void> {
              if (std::exchange(loses_next_answer, false))
                return make_error(errc::unavailable, "the collector is down");
              collected += lines;
              return {};
            }};
  }

  test::temporary_directory folder;
  fs::path original = folder.path / "log";
  fs::path copies = folder.path / "copies";
  std::optional<copy_store> store{std::in_place, copies, small_limits()};
  bool loses_next_answer = false;
  int reported_losses = 0;
  std::string collected;
};

TEST_F(audit_copies_test, are_identical_to_the_log_and_can_be_archived) {
  const auto last = write(100);
  send_all(sender(), last);
  EXPECT_EQ(text_in("copies/n1/1"), text_in("log"));
  const auto moved = archive_log(copies / "n1/1", folder.path / "archive");
  ASSERT_TRUE(moved) << moved.failure().message;
  EXPECT_GT(moved->files, 1U);
  EXPECT_THAT(ranges(), ElementsAre(std::to_string(moved->last + 1) + "-" + std::to_string(last)));
}

TEST_F(audit_copies_test, reach_a_collector_that_wants_small_batches) {
  const auto last = write(100);
  send_all(collector_sender(original, folder.path / "position", "https://logs.example.org/",
                            [this](std::string_view lines) -> result<void> {
                              if (std::ranges::count(lines, '\n') > 5)
                                return make_error(errc::too_large, "413");
                              collected += lines;
                              return {};
                            }),
           last);
  EXPECT_EQ(collected, text_in("log"));
}

TEST_F(audit_copies_test, contain_only_records_that_are_on_disk_for_good) {
  write(5);
  send_all(sender(), 3);
  EXPECT_THAT(ranges(), ElementsAre("1-3"));
}

TEST_F(audit_copies_test, continue_after_a_lost_answer_and_after_restarts) {
  auto first = sender();
  loses_next_answer = true;
  EXPECT_FALSE(first.send(write(3)));
  send_all(std::move(first), write(3));
  store.emplace(copies, small_limits());
  std::ofstream(copies / "n1/1" / active_file_name, std::ios::app) << R"({"sequence":9,"ti)";
  send_all(sender(), write(3));
  EXPECT_EQ(ranges().size(), 1U);
  EXPECT_EQ(text_in("copies/n1/1"), text_in("log"));
}

TEST_F(audit_copies_test, are_made_again_if_the_node_has_lost_them) {
  auto idle = sender();
  const auto last = write(3);
  ASSERT_TRUE(idle.send(last));
  fs::remove_all(copies);
  send_all(std::move(idle), last);
  EXPECT_EQ(text_in("copies/n1/1"), text_in("log"));
}

TEST_F(audit_copies_test, begin_with_the_first_record_if_the_node_loses_them_between_batches) {
  auto busy = sender();
  ASSERT_TRUE(busy.send(write(3)));
  fs::remove_all(copies);
  store.emplace(copies, small_limits());
  const auto last = write(3);
  EXPECT_FALSE(busy.send(last));
  send_all(std::move(busy), last);
  EXPECT_EQ(text_in("copies/n1/1"), text_in("log"));
}

TEST_F(audit_copies_test, of_two_chains_with_one_name_stay_apart) {
  for (int round = 0; round < 3; ++round)
    for (const auto* name : {"log", "other"})
      send_all(sender(name), write(2, name));
  EXPECT_EQ(ranges().size(), 2U);
  EXPECT_EQ(text_in("copies/n1/1"), text_in("log"));
  EXPECT_EQ(text_in("copies/n1/2"), text_in("other"));
  const auto site = assemble(true);
  ASSERT_EQ(site.trails.size(), 2U);
  EXPECT_TRUE(site.trails.back().has_original);
  EXPECT_THAT(gaps_of(site), ElementsAre(HasSubstr("end: the original is not available")));
}

TEST_F(audit_copies_test, show_a_log_once_that_it_was_rolled_back) {
  send_all(sender(), write(2));
  fs::copy(folder.path / "log", folder.path / "snapshot");
  send_all(sender(), write(5));
  EXPECT_EQ(reported_losses, 0);
  send_all(sender("snapshot"), write(1, "snapshot", "key.decrypt"));
  EXPECT_EQ(reported_losses, 1);
  send_all(sender("snapshot"), write(9, "snapshot"));
  EXPECT_EQ(reported_losses, 1);
}

TEST_F(audit_copies_test, skip_a_damaged_record_and_name_the_gap) {
  const auto last = write(6);
  damage("log", 4);
  send_all(sender(), last);
  EXPECT_THAT(ranges(), ElementsAre("1-3", "5-7"));
  EXPECT_THAT(gaps_of(assemble(false)), ::testing::Contains("broken: records 4 to 4 are missing"));
}

TEST_F(audit_copies_test, that_are_outdated_do_not_make_an_archived_log_broken) {
  const auto last = write(9);
  const auto read = [&](const auto& q) { return read_page(original, q, last); };
  const auto gaps_with_old_copy_on = [&](const char* keeper) {
    return gaps_of(assemble_trails(
        {{"n1", "", 7, last, read}, {"n1", "n2", 7, last, read}, {"n1", keeper, 1, 3, read}}));
  };
  EXPECT_THAT(gaps_with_old_copy_on("n3"), ElementsAre(HasSubstr("beginning: records 4 to 6")));
  EXPECT_THAT(gaps_with_old_copy_on("n2"), ElementsAre("broken: records 4 to 6 are missing"));
}

TEST_F(audit_copies_test, that_are_damaged_are_reported_and_left_alone) {
  const auto last = write(3);
  send_all(sender(), last);
  damage("copies/n1/1", last);
  const auto damaged = text_in("copies/n1/1");
  store.emplace(copies, small_limits());
  send_all(sender(), last);
  EXPECT_THAT(store->list().value().front().problem, HasSubstr("damaged"));
  EXPECT_EQ(text_in("copies/n1/1"), damaged);
  EXPECT_EQ(text_in("copies/n1/2"), text_in("log"));
}

TEST_F(audit_copies_test, refuse_what_does_not_continue_them) {
  write(3);
  const auto text = text_in("log");
  EXPECT_EQ(store->append("n1", 2, text).failure().code, errc::revision_conflict);
  EXPECT_EQ(store->append("n1", 1, "{}\n").failure().code, errc::malformed);
  EXPECT_THAT(ranges(), IsEmpty());
  ASSERT_TRUE(store->append("n1", 1, text));
  EXPECT_EQ(store->append("n1", 1, text).failure().code, errc::revision_conflict);
  EXPECT_EQ(text_in("copies/n1/1"), text);
  for (const auto* name : {"", "..", "a/b", "coordinator@", "n1@x"}) {
    EXPECT_EQ(store->append(name, 1, text).failure().field, "log") << name;
    EXPECT_EQ(store->read(name, 1, {}).failure().field, "log") << name;
  }
  EXPECT_EQ(store->read("n1", 2, {}).failure().code, errc::not_found);
}

TEST_F(audit_copies_test, have_limits) {
  write(1);
  const auto text = text_in("log");
  for (const std::uint32_t copy : {1U, 2U, 3U})
    ASSERT_TRUE(store->append("n1", copy, text));
  EXPECT_EQ(store->append("n1", 4, text).failure().code, errc::too_large);
  store.emplace(copies, copy_limits{small_file_bytes, UINT64_MAX, 1});
  EXPECT_THAT(store->append("n3", 1, text).failure().message, HasSubstr("MiB free"));
}

TEST_F(audit_copies_test, supply_the_beginning_of_an_archived_log) {
  send_all(sender(), write(100));
  const auto last = write(5);
  const auto whole = text_in("log");
  ASSERT_TRUE(archive_log(original, folder.path / "archive"));
  const auto site = assemble(true);
  EXPECT_THAT(gaps_of(site), IsEmpty());
  ASSERT_EQ(site.trails.size(), 1U);
  EXPECT_EQ(site.trails[0].pieces.size(), 2U);
  record_query query;
  query.limit = 7;
  std::string read;
  for (bool more = true; more;) {
    const auto page = site.trails[0].read(query).value();
    EXPECT_EQ(page.last, last);
    for (const auto& line : page.lines)
      read += line + "\n";
    query.after = page.next;
    more = page.more;
  }
  EXPECT_EQ(read, whole);
  fs::remove_all(copies);
  EXPECT_THAT(gaps_of(assemble(true)), ElementsAre(HasSubstr("beginning: records 1 to")));
}

TEST_F(audit_copies_test, reveal_a_log_that_was_cut_off_or_rewritten) {
  write(3);
  fs::copy(original, folder.path / "snapshot");
  send_all(sender(), write(3));
  fs::remove_all(original);
  fs::rename(folder.path / "snapshot", original);
  EXPECT_THAT(gaps_of(assemble(true)), ElementsAre(HasSubstr("the original was cut off")));
  send_all(sender(), write(5, "log", "key.decrypt"));
  EXPECT_THAT(gaps_of(assemble(true)), ::testing::Contains(HasSubstr("the log was rewritten")));
}

TEST_F(audit_copies_test, reach_a_collector_once_across_failures_and_restarts) {
  auto first = collector();
  const auto last = write(50);
  loses_next_answer = true;
  EXPECT_FALSE(first.send(last));
  send_all(std::move(first), last);
  send_all(collector(), write(3));
  EXPECT_EQ(collected, text_in("log"));
}

TEST_F(audit_copies_test, begin_again_for_another_collector_or_another_chain) {
  const auto last = write(3);
  send_all(collector("https://old.example.org/"), last);
  collected.clear();
  send_all(collector(), last);
  EXPECT_EQ(collected, text_in("log"));
  collected.clear();
  fs::remove_all(original);
  send_all(collector(), write(6));
  EXPECT_EQ(collected, text_in("log"));
  std::ofstream(folder.path / "position") << "{";
  EXPECT_THAT(collector().send(last).failure().message, HasSubstr("delete it"));
}

TEST_F(audit_copies_test, are_framed_for_syslog_by_their_length) {
  const std::string line = R"({"sequence":1,"time":"2027-01-15T08:00:00Z"})";
  const auto message = "<110>1 2027-01-15T08:00:00Z my_node custos - audit - " + line;
  const auto frame = std::to_string(message.size()) + " " + message;
  EXPECT_EQ(syslog_frames(line + "\n" + line + "\n", "my node"), frame + frame);
}

TEST_F(audit_copies_test, are_verified_chain_by_chain_in_an_export) {
  write(3);
  write(3, "other");
  damage("other", 2);
  const auto file = folder.path / "site.jsonl";
  std::ofstream(file) << export_heading("n2") << text_in("other") << export_heading("n1")
                      << text_in("log");
  EXPECT_TRUE(is_site_export(file));
  EXPECT_FALSE(is_site_export(original / active_file_name));
  const auto chains = verify_site_export(file, {true, {test::cluster().ca}, {}}).value();
  ASSERT_EQ(chains.size(), 2U);
  EXPECT_THAT(chains[0].outcome.failure().message, HasSubstr("line 3"));
  EXPECT_EQ(chains[1].log, "n1");
  EXPECT_EQ(chains[1].outcome.value().lines, 4U);
}

} // namespace
} // namespace custos::audit
