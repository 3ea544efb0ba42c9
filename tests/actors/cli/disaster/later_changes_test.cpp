#include "cli/disaster/later_changes.hpp"

#include "cluster/config/common_version.hpp"
#include "messages/host_identity.hpp"

#include <gmock/gmock.h>

namespace custos::cli::later_changes_tests {

namespace {

audit::logged_change written(const std::string& object, const std::string& changes) {
  return audit::change_of("n1", {1,
                                 "2027-01-02T00:00:00Z",
                                 {"coordinator", "", "config.put", object, "ok",
                                  R"(revision 2 {"for":"ann","changes":)" + changes + "}"}});
}

/// Returns the record that a node writes when it binds a host to this endorsement key.
audit::logged_change bound_to(const std::string& host, const bytes& key) {
  auto out = written("hosts/" + host, "{}");
  out.details.members = audit::difference("", cluster::write_object(host_binding{host, key}));
  return out;
}

audit::logged_change flagged(const std::string& host) {
  return written("hosts/" + host, R"({"quarantined":{"from":false,"to":true}})");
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

TEST_F(later_changes_test, quarantine_the_tpm_of_a_host_that_joined_after_the_backup) {
  const bytes former(32, 2);
  const bytes stolen(32, 3);
  auto forgotten = written("hosts/new", "{}");
  forgotten.action = "config.erase";
  auto second = state;
  const auto done =
      repeat_restrictions(
          state, {bound_to("new", former), forgotten, bound_to("new", stolen), flagged("new")},
          backup_created)
          .value();
  EXPECT_THAT(done.without_tpm, testing::IsEmpty());
  EXPECT_NE(quarantine_of(*state.snapshot(), "another-name", stolen), nullptr);
  EXPECT_EQ(quarantine_of(*state.snapshot(), "another-name", former), nullptr);

  ASSERT_TRUE(repeat_restrictions(second, done.originals, backup_created));
  EXPECT_NE(quarantine_of(*second.snapshot(), "another-name", stolen), nullptr);
}

TEST_F(later_changes_test, quarantine_a_tpm_that_has_replaced_the_one_in_the_backup) {
  const bytes replacement(32, 2);
  ASSERT_TRUE(repeat_restrictions(state, {bound_to("h", replacement), flag}, backup_created));
  EXPECT_NE(quarantine_of(*state.snapshot(), "another-name", replacement), nullptr);
}

TEST_F(later_changes_test, keep_the_quarantine_of_a_tpm_whose_name_went_to_another_machine) {
  auto moved = written("quarantines/h.1234", "{}");
  moved.details.members = audit::difference(
      "", cluster::write_object(host_quarantine{"h.1234", {bytes(32, 1)}, true, false, "stolen"}));
  const auto ended = written("hosts/h", R"({"quarantined":{"from":true,"to":false}})");
  const auto done =
      repeat_restrictions(state, {flag, moved, bound_to("h", bytes(32, 2)), flag, ended},
                          backup_created)
          .value();
  const auto config = state.snapshot();
  const auto* const quarantine = quarantine_of(*config, "another-name", bytes(32, 1));
  ASSERT_NE(quarantine, nullptr);
  EXPECT_EQ(quarantine->reason, "stolen");
  EXPECT_THAT(done.lost, testing::Not(testing::Contains(testing::HasSubstr("ended"))));
}

TEST_F(later_changes_test, repeat_a_moved_quarantine_of_a_tpm_that_the_backup_does_not_know) {
  auto moved = written("quarantines/new.1234", "{}");
  moved.details.members = audit::difference(
      "", cluster::write_object(host_quarantine{"new.1234", {bytes(32, 2)}, true}));
  ASSERT_TRUE(repeat_restrictions(state, {moved}, backup_created));
  EXPECT_NE(quarantine_of(*state.snapshot(), "another-name", bytes(32, 2)), nullptr);
}

TEST_F(later_changes_test, name_a_host_whose_tpm_an_earlier_release_has_logged_in_part) {
  const auto joined = written("hosts/new", R"({"ek_spki_sha256":{"from":null,"to":")" +
                                               std::string(60, 'a') + R"(..."}})");
  EXPECT_THAT(repeat_restrictions(state, {joined, flagged("new")}, backup_created)->without_tpm,
              testing::ElementsAre("new"));
}

TEST_F(later_changes_test, list_nothing_as_lost_that_would_end_a_repeated_revocation) {
  const auto revoked = written("key-revocations/" + std::string(32, 'a'), "{}");
  auto ended = revoked;
  ended.action = "config.erase";
  const auto done = repeat_restrictions(state, {revoked, ended, revoked}, backup_created).value();
  EXPECT_THAT(done.repeated, testing::SizeIs(1));
  EXPECT_THAT(done.lost, testing::IsEmpty());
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
  // read_later_changes() returns an older record only if the backup has another setting.
  EXPECT_TRUE(
      repeat_restrictions(state, {set_at("2026-12-31T00:00:00Z")}, backup_created)->ends_sign_in);
}

} // namespace custos::cli::later_changes_tests
