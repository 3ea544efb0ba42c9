#include "actors/coordinator/people/accounts.hpp"

#include "actors/coordinator/inventory/inventory.hpp"
#include "tests/unit/actors/coordinator/tasks/slow_store.hpp"

#include <gmock/gmock.h>
#include <tuple>

namespace custos::coordinator::accounts_tests {

namespace {

constexpr std::int64_t now = 1'750'000'000;

class accounts_test : public ::testing::Test {
protected:
  static password_record record() {
    static const auto one = record_of(as_bytes("correct horse battery")).value();
    return one;
  }
  static local_user user(const std::string& name, std::vector<std::string> roles = {"Auditor"}) {
    return {name, std::move(roles), record(), now, now};
  }
  void expect_refused(const result<void>& done, errc code, const std::string& field) {
    ASSERT_FALSE(done.ok());
    EXPECT_EQ(done.failure().code, code) << done.failure().message;
    EXPECT_EQ(done.failure().field, field) << done.failure().message;
  }

  std::shared_ptr<rocksdb::kv_store> store = rocksdb::make_memory_store();
  std::shared_ptr<accounts> all = accounts::open(store).value();
};

} // namespace

TEST(passwords, are_kept_as_scrypt_of_them) {
  const auto kept = record_of(as_bytes("correct horse battery")).value();
  EXPECT_GE(kept.n, 1U << 16U);
  EXPECT_TRUE(is_password(kept, as_bytes("correct horse battery")).value());
  EXPECT_FALSE(is_password(kept, as_bytes("correct horse batterz")).value());
  EXPECT_FALSE(is_password(kept, {}).value());
  EXPECT_FALSE(is_password(dummy_password_record(), as_bytes("correct horse battery")).value());
  auto unaffordable = kept;
  unaffordable.n = 1U << 30U;
  EXPECT_FALSE(is_password(unaffordable, as_bytes("correct horse battery")).ok())
      << "nobody knows whether it is";
  EXPECT_EQ(dummy_password_record().n, kept.n) << "or it would take another time";
  EXPECT_EQ(dummy_password_record().p, kept.p);
  EXPECT_FALSE(check_new_password(as_bytes("elevenchars")).ok());
  EXPECT_TRUE(check_new_password(as_bytes("twelve chars")).ok());
  EXPECT_FALSE(check_new_password(as_bytes(std::string(1025, 'x'))).ok());
}

TEST_F(accounts_test, stay_after_a_restart) {
  ASSERT_TRUE(all->put_role("images", {privilege::configure_host_metadata}).ok());
  ASSERT_TRUE(all->add(user("alice@example.org", {"images", "Auditor"})).ok());
  const auto again = accounts::open(store).value();
  const auto found = again->user("alice@example.org").value();
  EXPECT_THAT(found.roles, testing::ElementsAre("images", "Auditor"));
  EXPECT_EQ(found.created, now);
  EXPECT_EQ(found.password.hash, record().hash);
  EXPECT_TRUE(again->may(found.roles).has(privilege::configure_host_metadata));
  EXPECT_TRUE(again->may(found.roles).has(privilege::read_audit));
  EXPECT_FALSE(again->may(found.roles).has(privilege::manage_kms_trust));
  EXPECT_TRUE(inventory::open(store).ok()) << "both live in one store";
}

TEST_F(accounts_test, change_and_go) {
  ASSERT_TRUE(all->add(user("alice")).ok());
  ASSERT_TRUE(all->set_roles("alice", {"TrustedAdmin"}, now + 5).ok());
  EXPECT_EQ(all->user("alice")->changed, now + 5);
  auto other = record();
  other.hash.assign(32, 7);
  ASSERT_TRUE(all->set_password("alice", other, now + 6).ok());
  EXPECT_EQ(all->user("alice")->password.hash, other.hash);
  ASSERT_TRUE(all->remove("alice").ok());
  EXPECT_FALSE(all->user("alice").ok());
  expect_refused(all->remove("alice"), errc::not_found, "user");
  EXPECT_TRUE(accounts::open(store).value()->users().empty());
}

TEST_F(accounts_test, refuse_what_is_wrong) {
  ASSERT_TRUE(all->add(user("alice")).ok());
  expect_refused(all->add(user("alice")), errc::already_exists, "name");
  for (const auto* name : {"", "@alice", "a:b", "a b", "a/b", "ä"})
    expect_refused(all->add(user(name)), errc::invalid_argument, "/name");
  expect_refused(all->add(user("bob", {"Auditor", "none"})), errc::invalid_argument, "/roles/1");
  expect_refused(all->set_roles("alice", {"none"}, now), errc::invalid_argument, "/roles/0");
  expect_refused(all->set_roles("bob", {}, now), errc::not_found, "user");
  expect_refused(all->set_password("bob", record(), now), errc::not_found, "user");
}

TEST_F(accounts_test, keep_roles_that_somebody_has) {
  ASSERT_TRUE(all->put_role("images", {privilege::configure_host_metadata}).ok());
  ASSERT_TRUE(all->add(user("alice", {"images"})).ok());
  expect_refused(all->remove_role("images"), errc::forbidden, "role");
  expect_refused(all->remove_role("none"), errc::not_found, "role");
  expect_refused(all->remove_role("Auditor"), errc::forbidden, "role");
  expect_refused(all->put_role("Auditor", {}), errc::forbidden, "role");
  expect_refused(all->put_role("a b", {}), errc::invalid_argument, "role");
  ASSERT_TRUE(all->put_role("images", {privilege::read_audit}).ok());
  EXPECT_EQ(all->may({"images"}), privilege_set{privilege::read_audit});
  ASSERT_TRUE(all->remove("alice").ok());
  EXPECT_TRUE(all->remove_role("images").ok());
}

TEST_F(accounts_test, are_not_opened_when_damaged) {
  rocksdb::write_batch batch;
  batch.put("user/alice", R"({"roles":["Auditor"]})");
  ASSERT_TRUE(store->write(batch).ok());
  const auto opened = accounts::open(store);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.failure().code, errc::corrupted);
  EXPECT_THAT(opened.failure().message, testing::HasSubstr("user/alice"));
}

TEST_F(accounts_test, answer_while_a_change_waits_for_the_disk) {
  const auto disk = std::make_shared<slow_store>();
  const auto slow = accounts::open(disk).value();
  bool seen = false; // the user, by whoever reads during the last change
  disk->meanwhile = [&] {
    seen = slow->user("alice").ok();
    const std::tuple others(slow->users(), slow->own_roles(), slow->may({"images"}));
  };
  ASSERT_TRUE(slow->put_role("images", {}).ok());
  ASSERT_TRUE(slow->add(user("alice")).ok());
  EXPECT_FALSE(seen) << "a change is seen when it is on the disk";
  ASSERT_TRUE(slow->set_password("alice", record(), now).ok());
  ASSERT_TRUE(slow->set_roles("alice", {"Auditor"}, now).ok());
  ASSERT_TRUE(slow->remove_role("images").ok());
  ASSERT_TRUE(slow->remove("alice").ok());
  EXPECT_TRUE(seen);
  EXPECT_EQ(disk->writes, 6U);
  EXPECT_EQ(disk->answered, disk->writes);
}

} // namespace custos::coordinator::accounts_tests
