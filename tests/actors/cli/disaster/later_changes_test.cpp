#include "cli/disaster/later_changes.hpp"

#include "cluster/config/common_version.hpp"

#include <gmock/gmock.h>

namespace custos::cli::later_changes_tests {

namespace {

audit::logged_change written(const std::string& object, const std::string& changes) {
  return audit::change_of("n1", {1,
                                 "2027-01-02T00:00:00Z",
                                 {"coordinator", "", "config.put", object, "ok",
                                  R"(revision 2 {"for":"ann","changes":)" + changes + "}"}});
}

class later_changes_test : public testing::Test {
protected:
  later_changes_test() {
    EXPECT_TRUE(apply_offline(state, cluster::raise_to(cluster::cluster_version_newest)));
    EXPECT_TRUE(put_offline(state, "h", host_binding{"h", bytes(32, 1)}));
  }

  cluster::config_state state;
  const audit::logged_change flag =
      written("hosts/h", R"({"quarantined":{"from":false,"to":true}})");
  const std::string backup_created = "2027-01-01T00:00:00Z";
};

} // namespace

TEST_F(later_changes_test, repeat_a_quarantine_once_with_its_decision) {
  const auto object =
      written("quarantines/h", R"({"by":{"from":null,"to":"bob"},"since":{"from":null,"to":1000},)"
                               R"("reason":{"from":null,"to":"stolen"}})");
  const auto done = repeat_restrictions(state, {object, flag}, backup_created).value();
  EXPECT_THAT(done.repeated, testing::SizeIs(1));
  EXPECT_THAT(done.lost, testing::IsEmpty());
  const auto quarantine = state.snapshot()->quarantines.at("h");
  EXPECT_EQ(quarantine.reason, "stolen");
  EXPECT_EQ(quarantine.by, "bob");
  EXPECT_EQ(quarantine.since, 1000);
}

TEST_F(later_changes_test, take_the_person_and_time_of_an_earlier_release_from_its_record) {
  ASSERT_TRUE(repeat_restrictions(state, {flag}, backup_created));
  const auto quarantine = state.snapshot()->quarantines.at("h");
  EXPECT_EQ(quarantine.by, "ann");
  EXPECT_EQ(quarantine.since, 1798848000);
}

TEST_F(later_changes_test, end_a_sign_in_that_was_changed_after_the_backup) {
  const auto set_at = [](const char* time) {
    return audit::change_of(
        "", {1, time, {"ann", "", "custos:SignIn.set", "https://id.example.org", "ok", ""}});
  };
  const auto done =
      repeat_restrictions(state, {set_at("2027-01-02T00:00:00Z")}, backup_created).value();
  EXPECT_TRUE(done.ends_sign_in);
  EXPECT_THAT(done.lost, testing::ElementsAre(testing::HasSubstr("ann set the sign-in provider")));
  EXPECT_FALSE(
      repeat_restrictions(state, {set_at("2026-12-31T00:00:00Z")}, backup_created)->ends_sign_in);
}

} // namespace custos::cli::later_changes_tests
