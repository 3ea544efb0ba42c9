#include "actors/keyprovider/gate/running_system.hpp"

#include <gtest/gtest.h>

namespace custos::keyprovider::running_system_tests {

class recent_evidence_test : public testing::Test {
protected:
  recent_evidence_test() {
    rule.claims["ima"] = {"true"};
    token.host = "web-1";
    token.ima_entries = 10;
    token.challenged = 1000;
    token.issued = 1050;
  }
  [[nodiscard]] std::string check_at(std::int64_t now) const {
    const auto outcome = check_running_system(rule, {}, token, now);
    return outcome ? "" : outcome.failure().check;
  }

  access_rule rule;
  attestation::token_claims token;
};

TEST_F(recent_evidence_test, counts_from_the_challenge_so_a_saved_quote_gains_nothing) {
  EXPECT_EQ(check_at(1059), "");
  EXPECT_EQ(check_at(1060), "gate-recent");
}

TEST_F(recent_evidence_test, counts_from_the_date_of_a_token_of_an_earlier_release) {
  token.challenged.reset();
  EXPECT_EQ(check_at(1109), "");
  EXPECT_EQ(check_at(1110), "gate-recent");
}

TEST_F(recent_evidence_test, refuses_a_challenge_of_a_node_whose_clock_is_ahead) {
  EXPECT_EQ(check_at(995), "");
  EXPECT_EQ(check_at(994), "gate-recent");
}

TEST_F(recent_evidence_test, is_needed_only_where_the_claim_is_required) {
  rule.claims["ima"] = {"true", "false"};
  EXPECT_EQ(check_at(9000), "");
  rule.claims.clear();
  EXPECT_EQ(check_at(9000), "");
}

TEST_F(recent_evidence_test, is_asked_of_a_host_that_has_begun_to_measure_since) {
  token.ima_entries.reset();
  token.challenged.reset();
  EXPECT_EQ(check_at(9000), "gate-recent");
}

TEST_F(recent_evidence_test, does_not_show_the_provider_to_a_host_that_it_excludes) {
  rule.hosts = {"db-1"};
  EXPECT_EQ(check_at(9000), "");
}

TEST_F(recent_evidence_test, is_needed_for_packaged_software_too_whatever_the_agent_does) {
  rule.claims = {{"software", {"packaged"}}};
  for (const auto* const verdict : {"", "foreign", "unproven", "unknown"}) {
    token.software = verdict;
    EXPECT_EQ(check_at(1059), "gate-software");
  }
  token.software = "packaged";
  EXPECT_EQ(check_at(1059), "");
  EXPECT_EQ(check_at(1060), "gate-recent") << "the quote was saved for 50 seconds";
}

} // namespace custos::keyprovider::running_system_tests
