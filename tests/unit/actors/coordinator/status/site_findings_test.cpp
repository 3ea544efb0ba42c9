#include "actors/coordinator/status/site_findings.hpp"

#include "actors/coordinator/status/finding_board.hpp"
#include "actors/coordinator/status/finding_kinds.hpp"
#include "actors/coordinator/status/node_overviews.hpp"
#include "tests/finding_examples.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>
#include <set>

namespace custos::coordinator::site_findings_tests {

namespace {

using namespace finding_examples;

codes codes_of(const site_findings& found) {
  codes out;
  for (const auto& one : found)
    out.push_back(one.code);
  return out;
}

target_outcome status_of(const std::string& node, const std::string& id, std::int64_t time) {
  const boost::json::object report{
      {"cluster_id", id}, {"leader", node}, {"time", time}, {"last_stored_backup", time}};
  return {node, true, 200, boost::json::serialize(report), ""};
}

} // namespace

TEST(site_findings, a_healthy_site_has_none) {
  EXPECT_EQ(codes_of(findings_of_site(healthy(), now)), codes());
}

TEST(site_findings, each_code_has_a_cause_a_sentence_and_a_remedy) {
  std::set<std::string> seen{"not-judged"};
  for (const auto& [expected, change] : examples) {
    auto site = healthy();
    change(site, site.trust_authority.front());
    const auto found = findings_of_site(site, now);
    EXPECT_EQ(codes_of(found), expected);
    for (const auto& one : found) {
      seen.insert(one.code);
      EXPECT_EQ(one.message.find('{'), std::string::npos) << one.message;
      // The remedy of a certificate comes from the list, and the secret is moved by hand.
      EXPECT_TRUE(!one.remedy.empty() || one.topic == "Certificates" ||
                  one.code.ends_with("secret-on-server"))
          << one.code;
    }
  }
  for (const auto& kind : finding_kinds())
    EXPECT_TRUE(seen.contains(std::string(kind.code))) << kind.code;
}

TEST(site_findings, name_the_first_hosts_as_printable_text) {
  auto site = healthy();
  site.trusted[0].hosts["refused"] = 40;
  site.trusted[0].examples.emplace()["refused"] = {"a\x1b", "b", "c", "d", "e", "f"};
  EXPECT_EQ(findings_of_site(site, now).at(0).message,
            "The nodes refuse 40 hosts (a\\x1b, b, c, d, e and 35 more).");
}

TEST(node_overviews, a_node_of_another_history_gives_neither_leader_nor_backup) {
  const auto cluster = overview_of_nodes(
      "prod", "new", {status_of("n1", "old", now + 100), status_of("n3", "new", now)}, now,
      now + 1);
  EXPECT_EQ(cluster.nodes.at(0).has_other_history, true);
  EXPECT_EQ(cluster.nodes.at(1).has_other_history, std::nullopt);
  EXPECT_EQ(cluster.leader, "n3");
  EXPECT_EQ(cluster.last_stored_backup, now);
}

TEST(node_overviews, a_slow_answer_is_no_wrong_clock) {
  const auto cluster = overview_of_nodes(
      "prod", "", {status_of("n1", "a", now + 20), status_of("n2", "a", now - 60)}, now, now + 30);
  EXPECT_EQ(cluster.nodes.at(0).clock_ahead_s, 0);
  EXPECT_EQ(cluster.nodes.at(1).clock_ahead_s, -60);
}

TEST(finding_board, old_findings_are_unknown) {
  finding_board board;
  EXPECT_EQ(codes_of(board.current(now)), codes{"not-judged"});
  board.publish({}, now);
  EXPECT_EQ(codes_of(board.current(now + 300)), codes());
  EXPECT_EQ(codes_of(board.current(now + 301)), codes{"not-judged"});
}

} // namespace custos::coordinator::site_findings_tests
