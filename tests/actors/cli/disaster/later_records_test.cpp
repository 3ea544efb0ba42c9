#include "cli/disaster/later_records.hpp"

#include "adapters/files/files.hpp"

#include <fstream>
#include <gmock/gmock.h>

namespace custos::cli::later_records_tests {

TEST(later_records, include_approvals_and_the_inventory_but_nothing_that_the_backup_has) {
  files::temporary_folder folder;
  ASSERT_TRUE(folder.make(testing::TempDir() + "custos-later-records"));
  const auto file = folder.path() / "log";
  constexpr std::int64_t day = 86400;
  audit::chain_head head;
  std::ofstream log(file);
  for (const std::int64_t time : {day, 3 * day})
    for (const char* const action : {"host.withdraw", "custos:JoinTokens.delete",
                                     "custos:Backups.setDestination", "cluster.backup"})
      log << audit::next_line({"ann", "", action, "x", "ok", ""}, time, head);
  log.close();
  backup::description from;
  from.created = "1970-01-03T00:00:00Z";
  std::vector<std::string> actions;
  const auto changes = read_later_changes({file}, from, {}, from.created).value();
  for (const auto& one : changes)
    actions.push_back(one.action);
  EXPECT_THAT(actions, testing::UnorderedElementsAre("host.withdraw", "custos:JoinTokens.delete",
                                                     "custos:Backups.setDestination"));
}

TEST(later_records, include_the_restrictions_that_an_earlier_restore_has_lost) {
  files::temporary_folder folder;
  ASSERT_TRUE(folder.make(testing::TempDir() + "custos-later-records"));
  const auto file = folder.path() / "log";
  audit::chain_head head;
  std::ofstream log(file);
  std::uint64_t revision = 0;
  const auto write = [&](std::int64_t era, const char* action, const char* object,
                         std::vector<audit::member_change> members = {}) {
    const audit::config_change change{
        .revision = ++revision, .members = std::move(members), .era = era};
    log << audit::next_line({"ann", "", action, object, "ok", audit::detail_of(change)}, 1000,
                            head);
  };
  for (const char* const host : {"hosts/stolen", "hosts/found"})
    write(0, "config.put", host, {{"quarantined", false, true}});
  for (const char* const key : {"key-revocations/sold", "key-revocations/back"})
    write(0, "config.put", key);
  write(0, "config.put", "withdrawals/gone", {{"generation", nullptr, 1000}});
  write(0, "config.put", "key-providers/disk");
  write(1, "config.put", "hosts/found", {{"quarantined", true, false}});
  write(1, "config.erase", "key-revocations/back");
  log.close();
  backup::description from;
  from.created = "1970-01-03T00:00:00Z";
  from.revision = revision + 1;
  from.history.emplace().era.number = 1;
  const auto changes = read_later_changes({file}, from, {}, from.created).value();
  std::vector<std::string> objects;
  for (const auto& one : changes)
    objects.push_back(one.object);
  EXPECT_THAT(objects,
              testing::ElementsAre("hosts/stolen", "key-revocations/sold", "withdrawals/gone"));
}

} // namespace custos::cli::later_records_tests
