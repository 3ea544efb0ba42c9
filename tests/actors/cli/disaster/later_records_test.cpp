#include "cli/disaster/later_records.hpp"

#include "actors/coordinator/people/openid.hpp"
#include "adapters/files/files.hpp"
#include "cli/disaster/later_changes.hpp"
#include "cluster/config/common_version.hpp"
#include "messages/clock.hpp"

#include <fstream>
#include <gmock/gmock.h>

namespace custos::cli::later_records_tests {

namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::int64_t backup_time = 100'000;

/// The backup is of era 1, and has the host h with TPM 1. Each record is a second after the last.
class later_records_test : public testing::Test {
protected:
  later_records_test() {
    EXPECT_TRUE(folder.make(testing::TempDir() + "custos-later-records"));
    EXPECT_TRUE(apply_offline(state, cluster::raise_to(cluster::cluster_version_newest)));
    EXPECT_TRUE(put_offline(state, "h", host_binding{"h", bytes(32, 1)}));
    from.created = timestamp(backup_time);
    accounts.created = from.created;
    from.revision = 10;
    from.history.emplace().era.number = 1;
  }

  void write(const char* action, const std::string& object,
             std::vector<audit::member_change> members = {}) {
    const audit::config_change change{
        .revision = revision, .members = std::move(members), .era = era};
    std::ofstream(folder.path() / "log", std::ios::app) << audit::next_line(
        {"ann", "", action, object, "ok", audit::detail_of(change)}, ++now, head);
  }

  void bind(const std::string& host, std::uint8_t tpm) {
    write("config.put", "hosts/" + host,
          audit::difference("", cluster::write_object(host_binding{host, bytes(32, tpm)})));
  }

  void quarantine(const std::string& host, bool is_on) {
    write("config.put", "hosts/" + host, {{"quarantined", !is_on, is_on}});
  }

  repeated_changes restore() {
    const auto changes =
        read_later_changes({folder.path() / "log"}, from, *state.snapshot(), accounts).value();
    auto restored = state;
    return repeat_restrictions(restored, changes, from.created).value();
  }

  files::temporary_folder folder;
  cluster::config_state state;
  backup::description from;
  backed_up_accounts accounts;
  audit::chain_head head;
  std::int64_t era = 0, now = 1000;
  std::uint64_t revision = 5;
};

} // namespace

TEST_F(later_records_test, list_approvals_and_the_inventory_but_nothing_that_the_backup_has) {
  for (const std::int64_t time : {now, backup_time}) {
    now = time;
    for (const char* const action : {"host.withdraw", "custos:JoinTokens.delete", "cluster.backup"})
      write(action, "x");
  }
  EXPECT_THAT(restore().lost, testing::UnorderedElementsAre(HasSubstr("withdrew an approval"),
                                                            HasSubstr("revoked token")));
}

TEST_F(later_records_test, repeat_the_restrictions_that_an_earlier_restore_has_lost) {
  quarantine("h", true);
  quarantine("found", true);
  write("config.put", "key-revocations/" + std::string(32, 'a'));
  write("config.put", "key-revocations/" + std::string(32, 'b'));
  write("config.put", "withdrawals/gone", {{"generation", nullptr, 1000}});
  write("config.put", "key-providers/disk");
  era = 1;
  quarantine("found", false);
  write("config.erase", "key-revocations/" + std::string(32, 'b'));
  const auto done = restore();
  EXPECT_THAT(done.repeated, ElementsAre(HasSubstr("put h in quarantine"), HasSubstr("key aaaa"),
                                         HasSubstr("certificates of gone")));
  EXPECT_THAT(done.lost, IsEmpty());
}

TEST_F(later_records_test, follow_a_lost_quarantine_through_a_rename_until_it_ends) {
  bind("former", 1);
  quarantine("former", true);
  era = 1;
  write("config.erase", "hosts/former");
  bind("h", 1);
  EXPECT_THAT(restore().repeated, ElementsAre(HasSubstr("in quarantine")));
  quarantine("h", false);
  EXPECT_THAT(restore().repeated, IsEmpty());
}

TEST_F(later_records_test, keep_a_lost_quarantine_although_its_tpm_has_joined_again) {
  bind("h", 1);
  quarantine("h", true);
  era = 1;
  write("config.erase", "hosts/h");
  bind("h", 1);
  EXPECT_THAT(restore().repeated, ElementsAre(HasSubstr("put h in quarantine")));
}

TEST_F(later_records_test, keep_a_lost_quarantine_if_the_logs_lack_the_first_join) {
  quarantine("h", true);
  era = 1;
  write("config.erase", "hosts/h");
  bind("h", 1);
  EXPECT_THAT(restore().repeated, ElementsAre(HasSubstr("put h in quarantine")));
}

TEST_F(later_records_test, remove_a_user_whom_an_earlier_restore_has_brought_back) {
  accounts.users_created = {{"back", now}, {"added-again", now + 2}};
  for (const char* const name : {"back", "added-again", "gone"})
    write("user.remove", name);
  const auto done = restore();
  EXPECT_THAT(done.removed_users, ElementsAre("back"));
  EXPECT_THAT(done.repeated, ElementsAre(HasSubstr("removed user back")));
}

TEST_F(later_records_test, end_a_password_that_an_earlier_restore_has_brought_back) {
  accounts.users_created = {{"lost-phone", 1}, {"slow-nodes", now - 30}};
  for (const char* const name : {"lost-phone", "slow-nodes"})
    write("custos:Administrators.accept", name);
  const auto done = restore();
  EXPECT_THAT(done.replaced_passwords, ElementsAre("lost-phone"));
  EXPECT_THAT(done.lost, ElementsAre(HasSubstr("lost-phone")));
}

TEST_F(later_records_test, end_a_sign_in_provider_that_an_earlier_restore_has_brought_back) {
  write("custos:SignIn.remove", "");
  EXPECT_THAT(restore().repeated, IsEmpty());
  accounts.sign_in.issuer = "https://a.example.org";
  EXPECT_TRUE(restore().ends_sign_in);
  write("custos:SignIn.set", "https://b.example.org");
  EXPECT_TRUE(restore().ends_sign_in);
  write("custos:SignIn.set", accounts.sign_in.issuer);
  EXPECT_FALSE(restore().ends_sign_in);
}

TEST_F(later_records_test, end_a_sign_in_whose_former_roles_an_earlier_restore_has_brought_back) {
  const auto set = [this](const protocol::sign_in_setting& setting) {
    write("custos:SignIn.set", setting.issuer,
          {{"digest", nullptr, boost::json::string(coordinator::digest_of_sign_in(setting))}});
  };
  accounts.sign_in = {"https://a.example.org", "custos", {{"staff", "administrator"}}};
  set(accounts.sign_in);
  EXPECT_FALSE(restore().ends_sign_in);
  set({"https://a.example.org", "custos", {{"staff", "auditor"}}});
  EXPECT_TRUE(restore().ends_sign_in);
  EXPECT_EQ(restore().lost.size(), 1U);
}

TEST_F(later_records_test, spare_a_new_host_with_the_name_of_a_removed_one) {
  for (const std::int64_t number : {0, 1}) {
    era = number;
    revision = from.revision;
    bind("h", 2);
    write("config.put", "hosts/h", {{"quarantined", false, true}, {"removed", nullptr, true}});
    write("config.erase", "hosts/h");
    bind("h", 1);
    EXPECT_THAT(restore().repeated, IsEmpty());
  }
}

TEST_F(later_records_test, follow_the_order_of_a_log_whatever_its_clock_did) {
  era = 1;
  revision = from.revision;
  quarantine("h", true);
  --now;
  quarantine("h", false);
  EXPECT_THAT(restore().repeated, IsEmpty());
  now -= 100;
  quarantine("h", true);
  EXPECT_THAT(restore().repeated, ElementsAre(HasSubstr("put h in quarantine")));
}

TEST_F(later_records_test, keep_a_quarantine_if_nothing_orders_it_before_its_end) {
  quarantine("h", true);
  --now;
  head = {.sequence = 7}; // This is the log of another node.
  quarantine("h", false);
  EXPECT_THAT(restore().repeated, ElementsAre(HasSubstr("put h in quarantine")));
}

TEST_F(later_records_test, do_not_compare_the_revisions_of_two_eras) {
  ASSERT_TRUE(put_offline(state, "cat", withdrawal{"cat", 2000}));
  revision = from.revision + 1;
  write("config.put", "withdrawals/cat", {{"generation", nullptr, 1000}});
  EXPECT_THAT(restore().repeated, IsEmpty());
}

} // namespace custos::cli::later_records_tests
