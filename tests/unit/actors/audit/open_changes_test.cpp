#include "actors/audit/open_changes.hpp"

#include "actors/audit/changes/sentences.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <fstream>
#include <gmock/gmock.h>

namespace custos::audit::open_changes_tests {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class open_changes_test : public ::testing::Test {
protected:
  /// Starts again as after a kill, and returns the objects of the records that this has written.
  std::vector<std::string> restart() {
    auto log = audit_log::open(folder.path / "audit", test::now).value();
    const auto before = log.head().sequence;
    const auto flush = [this](const std::function<void(bool)>& done) { done(is_log_writable); };
    changes = open_changes::open(folder.path, log, test::now,
                                 {flush, [](const error& e) { FAIL() << e.message; }});
    std::vector<std::string> out;
    for (const auto& line : test::lines_of(folder.path / "audit" / active_file_name))
      if (const auto logged = record_of(line).value(); logged.sequence > before)
        out.push_back(logged.record.object);
    return out;
  }
  std::uint64_t begin(const std::string& object) {
    const auto number = changes->next_number();
    changes->describe(number, {{"ann", "", "config.put", object, "unknown", ""}});
    return number;
  }
  void finish(std::uint64_t number) {
    bool is_answered = false;
    changes->finish(number, [&] { is_answered = true; });
    EXPECT_TRUE(is_answered);
  }

  test::temporary_directory folder;
  std::shared_ptr<open_changes> changes;
  bool is_log_writable = true;
};

TEST_F(open_changes_test, records_once_what_was_not_finished) {
  EXPECT_THAT(restart(), IsEmpty());
  finish(begin("finished"));
  changes->describe(begin("vague"), {{"ann", "", "config.put", "exact", "unknown", ""}});
  begin("open");
  std::ofstream(folder.path / "open-changes.jsonl", std::ios::app) << R"({"change":9,"rec)";
  begin("after a torn line");
  EXPECT_THAT(restart(), ElementsAre("exact", "open", "after a torn line"));
  EXPECT_THAT(restart(), IsEmpty());
}

TEST_F(open_changes_test, keeps_a_change_whose_record_could_not_be_written) {
  restart();
  is_log_writable = false;
  finish(begin("lost"));
  EXPECT_THAT(restart(), ElementsAre("lost"));
}

TEST_F(open_changes_test, stays_small_while_one_change_is_open) {
  restart();
  begin("slow");
  for (int i = 0; i < 1000; ++i)
    finish(begin(std::string(4000, 'x')));
  EXPECT_LT(std::filesystem::file_size(folder.path / "open-changes.jsonl"), 2U << 20U);
  EXPECT_THAT(restart(), ElementsAre("slow"));
}

TEST(interrupted_change, is_listed_as_unconfirmed) {
  logged_record logged;
  logged.record = {"ann",
                   "",
                   "config.put",
                   "host-groups/db",
                   "unknown",
                   R"(revision 0 {"requested":true,"changes":{"hosts":{"from":null,"to":["a"]}}})"};
  ASSERT_TRUE(is_change("n1", logged.record));
  EXPECT_EQ(sentence_of(change_of("n1", logged)),
            "ann wrote host group db: hosts: a (unconfirmed: it may not have taken effect)");
}

} // namespace custos::audit::open_changes_tests
