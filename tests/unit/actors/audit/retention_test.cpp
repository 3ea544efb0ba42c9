#include "actors/audit/retention.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/audit/verification.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <gtest/gtest.h>

namespace custos::audit {
namespace {

class audit_retention : public testing::Test {
protected:
  static std::int64_t in_year(int year) { return test::now + std::int64_t{year} * 365 * 86400; }

  /// Writes a full file for each of the years.
  void write(const std::string& folder, const std::vector<int>& years) const {
    auto log = audit_log::open(data.path / folder, in_year(years.front()), {.file_bytes_max = 2000},
                               test::signs(test::n1()))
                   .value();
    for (const int year : years) {
      for (int i = 0; i < 10; ++i)
        log.append(test::record(), in_year(year));
      ASSERT_TRUE(log.sync());
    }
  }
  /// Keeps two years, and returns the number of deleted files.
  [[nodiscard]] int prune(int year) const {
    int deleted = 0;
    EXPECT_TRUE(prune_logs(data.path, 2 * 365, in_year(year), [&](const auto&) { ++deleted; }));
    return deleted;
  }

  test::temporary_directory data;
};

TEST_F(audit_retention, what_remains_of_logs_and_copies_verifies) {
  write("audit", {0, 1, 2, 3, 4, 5});
  write("audit-copies/removed/1", {0, 1});
  EXPECT_EQ(prune(5), 4);
  EXPECT_EQ(prune(5), 0);
  for (const auto* const folder : {"audit", "audit-copies/removed/1"}) {
    const auto found = verify_log({data.path / folder}, {true, {}, {}});
    ASSERT_TRUE(found) << found.failure().message;
    EXPECT_GT(found->before.sequence, 0U);
  }
}

TEST_F(audit_retention, a_wrong_date_deletes_nothing_early) {
  write("audit", {0, 1, 2});
  EXPECT_EQ(prune(40), 0);
  write("audit-copies/other/1", {40});
  EXPECT_EQ(prune(2), 0);
}

TEST_F(audit_retention, a_file_from_the_future_does_not_stop_it) {
  write("audit", {0, 40, 1, 9, 10});
  EXPECT_EQ(prune(10), 3);
}

TEST_F(audit_retention, a_file_from_the_past_takes_no_recent_one_with_it) {
  write("audit", {0, 1, -30, 1, 2});
  EXPECT_EQ(prune(2), 0);
}

} // namespace
} // namespace custos::audit
