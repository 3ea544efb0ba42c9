#include "actors/coordinator/people/administrators.hpp"

#include "actors/coordinator/inventory/inventory.hpp"

#include <gmock/gmock.h>

namespace custos::coordinator::administrators_tests {

namespace {

constexpr std::int64_t now = 1'750'000'000;

class administrators_test : public ::testing::Test {
protected:
  std::shared_ptr<administrators> open() {
    return administrators::open(store, {{"admin", role::administrator}, {"bob", role::auditor}})
        .value();
  }
  /// "admin:1 bob:2", by the numbers of their roles.
  static std::string accepted(const administrators& by) {
    std::string out;
    const auto known = by.principals();
    for (const auto& [name, who] : known->principals)
      out += (out.empty() ? "" : " ") + name + ":" + std::to_string(static_cast<int>(who.may));
    return out;
  }

  std::shared_ptr<rocksdb::kv_store> store = rocksdb::make_memory_store();
  std::shared_ptr<administrators> all = open();
};

} // namespace

TEST_F(administrators_test, are_those_of_the_options_and_those_who_were_added) {
  EXPECT_EQ(accepted(*all), "admin:1 bob:2");
  ASSERT_TRUE(all->give("ann", {role::auditor, now, now + 60}).ok());
  EXPECT_EQ(accepted(*all), "admin:1 ann:2 bob:2");
  const auto again = open();
  EXPECT_EQ(accepted(*again), "admin:1 ann:2 bob:2") << "after a restart";
  EXPECT_EQ(again->given().at("ann").since, now);
  EXPECT_EQ(again->given().at("ann").certificate_expires, now + 60);
}

TEST_F(administrators_test, show_the_expiry_of_a_renewed_certificate) {
  ASSERT_TRUE(all->give("ann", {role::auditor, now, now + 60}).ok());
  all->note_certificate("ann", now + 600);
  all->note_certificate("ann", now + 60);
  EXPECT_EQ(all->latest_expiry("ann"), now + 600);
}

TEST_F(administrators_test, stay_away_once_removed_even_if_the_options_name_them) {
  ASSERT_TRUE(all->give("ann", {role::administrator, now, 0}).ok());
  EXPECT_TRUE(all->take("ann", now).value());
  EXPECT_TRUE(all->take("admin", now).value());
  EXPECT_FALSE(all->take("nobody", now).value());
  EXPECT_EQ(accepted(*all), "bob:2");
  EXPECT_EQ(accepted(*open()), "bob:2");
  EXPECT_FALSE(all->take("admin", now).value()) << "it has no access";
  ASSERT_TRUE(all->give("admin", {role::auditor, now, 0}).ok());
  EXPECT_EQ(accepted(*open()), "admin:2 bob:2") << "what was said last counts";
}

TEST_F(administrators_test, lie_beside_the_inventory_which_leaves_them_alone) {
  ASSERT_TRUE(all->give("ann", {role::administrator, now, 0}).ok());
  EXPECT_TRUE(inventory::open(store).ok());
  rocksdb::write_batch batch;
  batch.put("administrator/eve", std::string_view(R"({"role":"root"})"));
  ASSERT_TRUE(store->write(batch).ok());
  const auto damaged = administrators::open(store, {});
  ASSERT_FALSE(damaged.ok());
  EXPECT_EQ(damaged.failure().code, errc::corrupted);
  EXPECT_THAT(damaged.failure().message, testing::HasSubstr("administrator/eve"));
}

} // namespace custos::coordinator::administrators_tests
