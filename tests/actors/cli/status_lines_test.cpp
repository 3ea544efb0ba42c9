#include "cli/status_lines.hpp"

#include "actors/coordinator/status/finding_kinds.hpp"
#include "actors/coordinator/status/site_findings.hpp"
#include "cli/status_check.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace custos::cli::status_lines_tests {

namespace {

constexpr std::int64_t now = 1'766'448'000;

std::vector<status_line> lines_of(const std::string& overview) {
  auto site = protocol::decode<protocol::overview>(boost::json::parse(overview).as_object());
  for (auto& cluster : site.trust_authority)
    cluster.last_stored_backup = cluster.last_backup;
  site.findings = coordinator::findings_of_site(site, now);
  return status_lines(site, now);
}

std::string shown(const std::string& overview) {
  return text_of_status(lines_of(overview));
}

std::vector<std::string> troubled(const std::string& overview) {
  std::vector<std::string> out;
  for (const auto& line : lines_of(overview))
    if (line.needs_somebody)
      out.push_back(line.subject);
  return out;
}

const std::string good_cluster = R"({"cluster": "demo", "leader": "n1", "last_backup": 1765411200,
  "nodes": [{"node": "n1", "answers": true, "problem": ""},
            {"node": "n2", "answers": true, "problem": ""}],
  "key_providers": [{"provider": "disk", "health": "ok"}, {"provider": "hr", "health": "ok"}]})";

} // namespace

TEST(status_lines, of_a_good_morning_need_nobody) {
  const auto all = R"({"trust_authority": [)" + good_cluster +
                   R"(], "trusted": [{"cluster": "fleet", "hosts": {"attested": 26}}],
                        "certificates": [{"kind": "node", "name": "n1", "ends": 1781965200}]})";
  EXPECT_EQ(shown(all), "Cluster demo   2 of 2 nodes, n1 leads\n"
                        "Hosts          26 attested\n"
                        "Key providers  disk ok, hr ok\n"
                        "Certificates   ok; the first ends in 5 months (n1)\n"
                        "Last backup    12 days ago\n");
  EXPECT_TRUE(troubled(all).empty());
}

TEST(status_lines, promise_no_next_boot_while_the_access_to_keys_is_in_doubt) {
  const auto with = [](const std::string& members) {
    return shown(R"({"trust_authority": [{"cluster": "demo")" + members + R"(}],
      "trusted": [{"cluster": "fleet", "hosts": {"attested": 1}, "comes_back": {"yes": 1}}]})");
  };
  EXPECT_THAT(with(""), testing::HasSubstr("1 would come back"));
  for (const auto* const doubt :
       {R"(, "locked_out_unknown": ["no right"])",
        R"(, "held_keys_locked": [{"provider": "root", "hosts": {"count": 1, "hosts": ["h"]}}])"})
    EXPECT_THAT(with(doubt), testing::ContainsRegex("1 passed their last check.*\n.*Key access"));
}

TEST(status_lines, a_site_that_no_host_reaches_needs_somebody) {
  EXPECT_EQ(troubled(R"({"trust_authority": [)" + good_cluster +
                     R"(], "trusted": [{"cluster": "fleet", "hosts": {"away": 2}}]})"),
            std::vector<std::string>{"Hosts"});
}

TEST(status_lines, say_in_capitals_what_needs_somebody_and_what_to_do) {
  const auto all = R"({"trust_authority": [{"cluster": "demo", "leader": "n1",
        "nodes": [{"node": "n1", "answers": true, "problem": ""},
                  {"node": "n2", "answers": false, "problem": "connection refused"}],
        "key_providers": [{"provider": "hr", "health": "error", "detail": "kms1: refused"}]}],
      "trusted": [{"cluster": "fleet", "hosts": {"attested": 26, "refused": 3, "quarantined": 1}}],
      "certificates": [{"kind": "node", "name": "n1", "ends": 1781965200},
          {"kind": "provider-client", "name": "hr", "ends": 1766541600, "renew": "custos provider csr hr"}]})";
  EXPECT_EQ(shown(all),
            "Cluster demo   1 of 2 nodes, n1 leads: n2 is AWAY     custos cluster status\n"
            "Hosts          26 attested, 3 REFUSED, 1 quarantined  custos host list --refused\n"
            "Key providers  hr FAILS (kms1: refused)               custos provider status hr\n"
            "Certificates   hr at its key server ends TOMORROW     custos provider csr hr\n"
            "Last backup    unknown                                custos cluster status\n");
  EXPECT_EQ(troubled(all).size(), 5U);
}

TEST(status_lines, a_low_disk_needs_somebody_but_makers_dates_do_not) {
  const auto* const all = R"({"trust_authority": [{"cluster": "demo", "leader": "n1",
      "last_backup": 1765411200, "nodes": [{"node": "n1", "answers": true, "disk_free_percent": 9}]}],
    "certificates": [{"kind": "tpm-ca", "name": "maker", "ends": 1766541600},
                     {"kind": "node", "name": "n1", "ends": 253402300799}]})";
  EXPECT_EQ(shown(all), "Cluster demo  1 of 1 nodes, n1 leads\n"
                        "Disk space    n1 has only 9 % free  custos audit archive\n"
                        "Certificates  ok; none expires\n"
                        "Last backup   12 days ago\n");
  EXPECT_EQ(troubled(all), std::vector<std::string>{"Disk space"});
}

TEST(status_lines, of_a_new_cluster_say_how_to_go_on) {
  const auto all =
      R"({"trust_authority": [{"cluster": "demo", "leader": "n1", "last_backup": 1766447000,
        "nodes": [{"node": "n1", "answers": true, "problem": ""}], "key_providers": []}],
      "trusted": [{"cluster": "fleet", "hosts": {}}]})";
  EXPECT_EQ(shown(all), "Cluster demo   1 of 1 nodes, n1 leads\n"
                        "Hosts          none yet  custos host join-token\n"
                        "Key providers  none yet  custos provider create\n"
                        "Last backup    16 min ago\n");
}

TEST(status_lines, claim_that_there_is_nothing_only_if_everyone_was_asked) {
  const std::string site =
      R"("trusted": [{"cluster": "", "hosts": {}}], "trust_authority": [{"cluster": "demo",
      "leader": "n1", "nodes": [{"node": "n1", "answers": true}]}]})";
  EXPECT_THAT(shown("{" + site), testing::ContainsRegex("Hosts +none yet.*Last backup +NEVER"));
  EXPECT_THAT(shown(R"({"without_coordinator": true, )" + site),
              testing::ContainsRegex("Hosts +unknown"));
}

TEST(status_lines, survive_answers_of_another_form) {
  EXPECT_EQ(troubled(R"({"trust_authority": 1, "trusted": [7]})"),
            std::vector<std::string>{"Site"});
  EXPECT_EQ(troubled(R"({"trust_authority": [{"nodes": "x"}]})").size(), 2U);
}

TEST(status_lines, show_what_an_overview_leaves_out) {
  const std::string overview = R"({"without_coordinator": true, "omits_certificates": true,
    "missing_verdicts": ["n3: no answer"],
    "certificates": [{"kind": "host", "name": "a", "ends": 1}, {"kind": "host", "ends": 2}]})";
  EXPECT_EQ(troubled(overview),
            (std::vector<std::string>{"Coordinator", "Verdicts", "Certificates", "Site"}));
  EXPECT_NE(shown(overview).find("not counted: n3: no answer"), std::string::npos);
  EXPECT_NE(shown(overview).find("and at least 1 MORE"), std::string::npos);
}

TEST(status_lines, show_every_kind_of_finding_and_fail_as_it_demands) {
  for (const auto& kind : coordinator::finding_kinds()) {
    protocol::overview site;
    site.findings = {coordinator::completed_finding({.code = std::string(kind.code)})};
    const auto lines = status_lines(site, now);
    ASSERT_EQ(lines.size(), 1U) << kind.code;
    EXPECT_EQ(lines[0].needs_somebody, kind.level != coordinator::severity::notice) << kind.code;
    EXPECT_EQ(site.findings->front().fails_status, lines[0].needs_somebody) << kind.code;
    const std::vector ignored{std::string(kind.code)};
    EXPECT_FALSE(status_lines(site, now, false, {}, ignored).at(0).needs_somebody) << kind.code;
    const auto verdict = verdict_of_check(*site.findings, {});
    EXPECT_EQ(verdict.exit_code == 0, kind.level == coordinator::severity::notice) << kind.code;
    EXPECT_NE(verdict.text.find(" " + std::string(kind.code) + ": "), std::string::npos);
  }
}

TEST(status_lines, show_a_finding_of_a_later_release) {
  protocol::overview site;
  site.findings = {{.code = "new", .severity = "dire", .topic = "New", .message = "It\x1b is."}};
  EXPECT_EQ(text_of_status(status_lines(site, now)).find('\x1b'), std::string::npos);
  EXPECT_EQ(status_lines(site, now).at(0).subject, "New");
  EXPECT_EQ(verdict_of_check(*site.findings, {}).exit_code, 3);
}

TEST(status_check, ends_with_the_worst_finding_that_is_not_ignored) {
  using coordinator::completed_finding;
  const std::vector found{
      completed_finding({.code = "no-backup", .cluster = "a|b", .remedy = "custos backup create"}),
      completed_finding({.code = "hosts-refused", .subjects = {"web-1"}}),
      completed_finding({.code = "hosts-away", .count = 2}),
      completed_finding({.code = "no-providers"})};
  EXPECT_EQ(verdict_of_check(found, {}).text,
            "CUSTOS CRITICAL - Cluster a/b has no backup. (and 2 more) | critical=1 warning=1 "
            "unknown=1\n"
            "critical no-backup: Cluster a/b has no backup. Run: custos backup create\n"
            "warning hosts-refused: The nodes refuse 1 host (web-1).\n"
            "unknown hosts-away: 2 hosts did not answer.\n"
            "notice no-providers: There is no key provider yet.\n");
  EXPECT_EQ(verdict_of_check(found, {}).exit_code, 2);
  EXPECT_EQ(verdict_of_check(found, {"no-backup"}).exit_code, 1);
  EXPECT_EQ(verdict_of_check(found, {"no-backup", "hosts-refused"}).exit_code, 3);
  EXPECT_EQ(verdict_of_check(found, {"no-backup", "hosts-refused", "hosts-away"}).exit_code, 0);
}

} // namespace custos::cli::status_lines_tests
