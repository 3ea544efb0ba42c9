#include "actors/coordinator/status/site_findings.hpp"

#include "actors/coordinator/status/finding_board.hpp"
#include "actors/coordinator/status/finding_kinds.hpp"
#include "actors/coordinator/status/node_overviews.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>
#include <set>

namespace custos::coordinator::site_findings_tests {

namespace {

constexpr std::int64_t now = 1'800'000'000;
constexpr std::int64_t day = 86400;
using protocol::overview;
using codes = std::vector<std::string>;

overview healthy() {
  overview site;
  auto& cluster = site.trust_authority.emplace_back();
  cluster.cluster = "prod";
  cluster.leader = "n1";
  cluster.nodes = {{"n1", true, ""}};
  cluster.last_backup = cluster.last_stored_backup = now - day;
  cluster.key_providers = {{{"disk", "ok", ""}}};
  site.trusted = {{"fleet", {{"attested", 3}}, {}}};
  site.daily_backups = {{true, {}, {{"n1", now - day, true, ""}}}};
  site.certificates.emplace();
  return site;
}

codes codes_of(const site_findings& found) {
  codes out;
  for (const auto& one : found)
    out.push_back(one.code);
  return out;
}

struct example {
  codes expected;
  void (*change)(overview&, protocol::authority_overview&);
};

// clang-format off
const std::vector<example> examples{
    {{"no-cluster"}, [](auto& s, auto&) { s.trust_authority.clear(); }},
    {{"no-coordinator"}, [](auto& s, auto&) { s.without_coordinator = true; }},
    {{"coordinator-away"}, [](auto& s, auto&) { s.coordinators = {{{"n1", "", true, true, true}, {"n2", ""}}}; }},
    {{"no-leader"}, [](auto&, auto& c) { c.leader.clear(); }},
    {{"server-away"}, [](auto&, auto& c) { c.nodes.push_back({"n2", false, "timeout"}); }},
    {{"server-problem"}, [](auto&, auto& c) { c.nodes[0].problem = "its disk is full"; }},
    {{"other-history"}, [](auto&, auto& c) { c.nodes[0].has_other_history = true; }},
    {{"clock-off"}, [](auto&, auto& c) { c.nodes[0].clock_ahead_s = -11; }},
    {{}, [](auto&, auto& c) { c.nodes[0].clock_ahead_s = 10; }},
    {{"disk-low"}, [](auto&, auto& c) { c.nodes[0].disk_free_percent = 9; }},
    {{"no-hosts"}, [](auto& s, auto&) { s.trusted[0].hosts.clear(); }},
    {{"hosts-cut-off", "hosts-away"}, [](auto& s, auto&) { s.trusted[0].hosts = {{"away", 2}}; }},
    {{"hosts-away"}, [](auto& s, auto&) { s.trusted[0].hosts["away"] = 1; }},
    {{"hosts-failed"}, [](auto& s, auto&) { s.trusted[0].hosts["failed"] = 1; }},
    {{"hosts-refused"}, [](auto& s, auto&) { s.trusted[0].hosts["refused"] = 1; }},
    {{"hosts-unconfigured"}, [](auto& s, auto&) { s.trusted[0].hosts["unconfigured"] = 1; }},
    {{"hosts-unconfirmed"}, [](auto& s, auto&) { s.trusted[0].hosts["unconfirmed"] = 1; }},
    {{"hosts-unknown"}, [](auto& s, auto&) { s.trusted[0].hosts["of a later release"] = 1; }},
    {{"hosts-quarantined"}, [](auto& s, auto&) { s.trusted[0].hosts["quarantined"] = 1; }},
    {{"hosts-not-asked"}, [](auto& s, auto&) { s.without_hosts = true; }},
    {{"strangers-refused"}, [](auto& s, auto&) { s.unlisted_refused = 1; }},
    {{"boot-fails"}, [](auto& s, auto&) { s.trusted[0].comes_back.emplace()["no"] = 1; }},
    {{"initramfs-stale"}, [](auto& s, auto&) { s.trusted[0].comes_back.emplace()["stale_initramfs"] = 1; }},
    {{"boot-unknown"}, [](auto& s, auto&) { s.trusted[0].comes_back.emplace()["unknown"] = 1; }},
    {{"boot-not-approved"}, [](auto& s, auto&) { s.trusted[0].unapproved_boots = 1; }},
    {{"verdicts-missing"}, [](auto& s, auto&) { s.missing_verdicts = codes{"n2: timeout"}; }},
    {{"no-providers"}, [](auto&, auto& c) { c.key_providers->clear(); }},
    {{"provider-fails"}, [](auto&, auto& c) { c.key_providers->at(0).health = "error"; }},
    {{"provider-degraded"}, [](auto&, auto& c) { c.key_providers->at(0).health = "warning"; }},
    {{"provider-unknown"}, [](auto&, auto& c) { c.key_providers->at(0).health = "unknown"; }},
    {{"providers-unknown"}, [](auto&, auto& c) { c.key_providers_unknown = "timeout"; }},
    {{"keys-locked"}, [](auto&, auto& c) { c.locked_out.emplace().push_back({"disk", {1, {"a"}}}); }},
    {{"primary-key-missing"}, [](auto&, auto& c) { c.refused_keys.emplace().push_back({"disk", "pk", "", now}); }},
    {{"key-refused"}, [](auto&, auto& c) { c.refused_keys.emplace().push_back({"disk", "", "bad", now}); }},
    {{"key-access-unknown"}, [](auto&, auto& c) { c.locked_out_unknown = codes{"n2: timeout"}; }},
    {{"keys-lost"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "primary_key"; }},
    {{"rule-unmatched"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "image"; }},
    {{"rotation-unfinished"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "rotation"; }},
    {{"keys-shared"}, [](auto&, auto& c) { c.key_providers->at(0).owners.emplace(); }},
    {{"old-keys-shared"}, [](auto&, auto& c) { c.key_providers->at(0).owners.emplace()["new_keys"] = "host"; }},
    {{"enrolment-open"}, [](auto&, auto& c) { c.open_enrolment = true; }},
    {{"strangers-admitted"}, [](auto& s, auto& c) { c.open_enrolment = false; s.unlisted_hosts = 1; }},
    {{"changes-not-strict"}, [](auto&, auto& c) { c.strict_changes = false; }},
    {{"rekey-unfinished"}, [](auto&, auto& c) { c.is_rekeying = true; }},
    {{"rekey-unknown"}, [](auto&, auto& c) { c.rekey_unknown = "timeout"; }},
    {{"certificate-expired"}, [](auto& s, auto&) { s.certificates->push_back({"node", "n1", {}, now, ""}); }},
    {{"certificate-expires"}, [](auto& s, auto&) { s.certificates->push_back({"node", "n1", {}, now + day, ""}); }},
    {{}, [](auto& s, auto&) { s.certificates->push_back({"tpm-ca", "maker", {}, now, ""}); }},
    {{"no-backup"}, [](auto&, auto& c) { c.last_backup.reset(); }},
    {{"backup-old"}, [](auto&, auto& c) { c.last_backup = now - 31 * day; }},
    {{"server-away", "backup-unknown"}, [](auto&, auto& c) { c.last_backup.reset(); c.nodes[0].answers = false; }},
    {{"backup-unverified"}, [](auto&, auto& c) { c.last_stored_backup = now - 3 * day; }},
    {{"backup-late"}, [](auto&, auto& c) { c.last_backup = now - 3 * day; }},
    {{"night-failed"}, [](auto& s, auto&) { s.daily_backups->nights[0].is_stored = false; }},
    {{"night-incomplete"}, [](auto& s, auto&) { s.daily_backups->nights[0].problem = "the hook failed"; }},
    {{"night-incomplete"}, [](auto& s, auto&) { s.daily_backups->nights[0].is_hook_running = true; }},
    {{}, [](auto& s, auto&) { s.daily_backups->nights[0] = {"n1", now - 60, true, "", true}; }},
    {{"night-missed"}, [](auto& s, auto&) { s.daily_backups->nights[0].at = now - 3 * day; }},
    {{"daily-backups-off"}, [](auto& s, auto& c) { s.daily_backups->are_on = false; c.last_backup = now - 3 * day; }},
    {{"secret-on-server"}, [](auto& s, auto&) { s.daily_backups->secret_on = {"n1"}; }},
};
// clang-format on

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
                  one.code == "secret-on-server")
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
