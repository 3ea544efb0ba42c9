#include "actors/audit/archive.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/audit/log_files.hpp"
#include "actors/audit/verification.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace custos::audit {
namespace {

using test::now;

class audit_archive : public testing::Test {
protected:
  audit_archive() { std::filesystem::create_directories(log); }

  /// So many full files more.
  void write(int files, const std::filesystem::path& into) {
    log_limits limits;
    limits.file_bytes_max = 1;
    auto opened = audit_log::open(into, now, limits, test::signs(test::n1()));
    ASSERT_TRUE(opened) << opened.failure().message;
    for (int i = 0; i < files; ++i) {
      opened->append(test::record(), now);
      ASSERT_TRUE(opened->sync());
    }
  }
  static std::size_t files_in(const std::filesystem::path& directory) {
    return log_files(directory).value().size();
  }
  static result<chain_summary> verified(const std::vector<std::filesystem::path>& parts) {
    verify_demands demands;
    demands.checkpoints = true;
    demands.anchors = {test::cluster().ca};
    return verify_log(parts, demands);
  }

  const test::temporary_directory folder;
  const std::filesystem::path log = folder.path / "log";
  const std::filesystem::path archive = folder.path / "archive";
};

TEST_F(audit_archive, and_log_are_one_chain) {
  write(5, log);
  const auto before = verified({log}).value();
  const auto moved = archive_log(log, archive);
  ASSERT_TRUE(moved) << moved.failure().message;
  EXPECT_EQ(moved->files, files_in(archive));
  EXPECT_EQ(files_in(log), 2U) << "the newest full file, and the one that is written";
  const auto both = verified({log, archive}); // in any order
  ASSERT_TRUE(both) << both.failure().message;
  EXPECT_EQ(both->last, before.last);
  EXPECT_EQ(both->lines, before.lines);
  EXPECT_EQ(verified({archive}).value().last.sequence, moved->last);
  EXPECT_EQ(verified({log}).value().before.sequence, moved->last) << "verifies by itself, too";
}

TEST_F(audit_archive, grows_while_the_log_goes_on) {
  write(3, log);
  ASSERT_TRUE(archive_log(log, archive));
  write(3, log);
  ASSERT_TRUE(archive_log(log, archive));
  EXPECT_EQ(archive_log(log, archive)->files, 0U);
  const auto both = verified({archive, log});
  ASSERT_TRUE(both) << both.failure().message;
  EXPECT_EQ(both->before.sequence, 0U);
}

TEST_F(audit_archive, leaves_what_is_to_be_kept) {
  write(5, log);
  ASSERT_TRUE(archive_log(log, archive, 3));
  EXPECT_EQ(files_in(log), 4U);
  ASSERT_TRUE(archive_log(log, archive, 0));
  EXPECT_EQ(files_in(log), 2U) << "one stays in any case: the log goes on from it";
}

TEST_F(audit_archive, goes_on_where_it_was_cut_short) {
  write(5, log);
  std::filesystem::create_directories(archive);
  const auto files = log_files(log).value();
  std::filesystem::copy_file(files[0], archive / files[0].filename()); // and was not removed
  std::ofstream(archive / (files[1].filename().string() + ".part")) << "the beginning";
  const auto lines = verified({log})->lines;
  EXPECT_EQ(verified({archive, log})->lines, lines) << "a file in both places counts once";
  ASSERT_TRUE(archive_log(log, archive));
  EXPECT_EQ(verified({archive, log})->lines, lines);
  EXPECT_EQ(files_in(log), 2U);
  for (const auto& entry : std::filesystem::directory_iterator(archive))
    EXPECT_NE(entry.path().extension(), ".part");
}

TEST_F(audit_archive, a_missing_or_exchanged_file_is_found) {
  write(5, log);
  const auto other = folder.path / "other";
  write(5, other);
  ASSERT_TRUE(archive_log(log, archive));
  const auto files = log_files(archive).value();
  const auto away = folder.path / "away";
  std::filesystem::rename(files[1], away);
  EXPECT_NE(verified({archive, log}).failure().message.find("records are missing"),
            std::string::npos);
  std::filesystem::copy_file(other / files[1].filename(), files[1]);
  EXPECT_NE(verified({archive, log}).failure().message.find("a record was exchanged"),
            std::string::npos);
  std::filesystem::rename(away, files[1]);
  std::filesystem::remove(files.back());
  EXPECT_FALSE(verified({archive, log})) << "between archive and log";
}

TEST_F(audit_archive, takes_only_what_goes_on_from_it) {
  write(5, log);
  const auto other = folder.path / "other";
  write(5, other);
  ASSERT_TRUE(archive_log(other, archive));
  const auto lines = verified({log})->lines;
  EXPECT_FALSE(archive_log(log, archive)) << "the archive of another log";
  EXPECT_EQ(verified({log})->lines, lines) << "nothing was moved";

  auto files = log_files(log).value();
  std::filesystem::remove(files[1]);
  EXPECT_EQ(archive_log(log, folder.path / "new").failure().code, errc::corrupted);
  EXPECT_EQ(files_in(log), files.size() - 1);
}

TEST_F(audit_archive, is_no_log_that_is_written) {
  write(5, log);
  const auto other = folder.path / "other";
  write(1, other);
  const auto count = files_in(log);
  EXPECT_EQ(archive_log(log, other).failure().code, errc::invalid_argument);
  EXPECT_EQ(archive_log(log, log).failure().code, errc::invalid_argument);
  std::filesystem::remove(log / active_file_name); // as between two files
  EXPECT_EQ(archive_log(log, log).failure().code, errc::invalid_argument);
  EXPECT_EQ(files_in(log), count - 1);
}

} // namespace
} // namespace custos::audit
