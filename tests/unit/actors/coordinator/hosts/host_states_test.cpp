#include "actors/coordinator/hosts/host_listing.hpp"
#include "actors/coordinator/hosts/host_states.hpp"

#include <gmock/gmock.h>

// The list of hosts, as an administrator reads it in the morning.
namespace custos::coordinator {

namespace {

namespace bj = boost::json;
using ::testing::ElementsAre;

std::vector<host_state> states(const char* statuses, const char* verdicts) {
  return host_states(bj::parse(statuses).as_object(), bj::parse(verdicts).as_object());
}

std::vector<host_state> fleet() {
  return states(
      R"({
        "ci-1": {"reachable": true, "message": "", "status":
          {"state": "attested", "last_attested": 99990, "image": {"name": "web", "version": "12.8"}}},
        "ci-2": {"reachable": false, "message": "connection refused", "silent_since": 99700},
        "ci-3": {"reachable": true, "message": "", "status":
          {"state": "failed", "check": "host-quarantined", "error": "the host is quarantined",
           "image": {"name": "web", "version": "12.8"}}},
        "db-4": {"reachable": true, "message": "", "status":
          {"state": "failed", "check": "host-binding",
           "error": "the host id is bound to another endorsement key"}},
        "web-7": {"reachable": true, "message": "", "status":
          {"state": "failed", "check": "base-image", "error": "no base image matches"}}})",
      R"({
        "ci-1": {"verdict": {"at": 99990, "accepted": true, "image": "web", "image_version": "12.8"}},
        "ci-2": {"verdict": {"at": 9, "accepted": true, "image": "web", "image_version": "12.8"}},
        "ci-3": {"quarantined": true, "failed_since": 99820, "verdict":
          {"at": 99990, "accepted": false, "check": "host-quarantined"}},
        "web-7": {"failed_since": 99750, "verdict":
          {"at": 99990, "accepted": false, "check": "base-image", "message": "no base image matches",
           "change": "kernel 6.1.0-1 -> 6.1.0-2"}}})");
}

} // namespace

TEST(host_states, dispute_a_lapsed_verdict_while_the_host_has_a_token) {
  const auto host =
      states(R"({"a": {"reachable": true, "status": {"state": "attested"}}})",
             R"({"a": {"verdict": {"at": 9, "accepted": true}, "lapse": {"refused": true}}})")
          .at(0);
  EXPECT_EQ(host.state, "refused");
  EXPECT_TRUE(host.is_disputed);
}

TEST(host_states, are_the_same_for_programs_with_times) {
  const auto all = json_of(fleet());
  ASSERT_EQ(all.size(), 5U);
  EXPECT_EQ(all.at(1), bj::parse(R"({"host":"web-7","state":"refused","since":99750,"image":"",
                                     "why":"kernel 6.1.0-1 -> 6.1.0-2","check":"base-image"})"));
}

TEST(host_states, tell_who_waits_for_an_approval) {
  std::vector<std::string> waiting;
  for (const auto& host : fleet())
    if (host.awaits_approval)
      waiting.push_back(host.host + ": " + host.change);
  EXPECT_THAT(waiting, ElementsAre("web-7: kernel 6.1.0-1 -> 6.1.0-2"));
}

TEST(host_states, say_quarantined_whatever_was_judged_last) {
  const auto one =
      states("{}", R"({"a": {"quarantined": true, "verdict": {"at": 1, "accepted": true,
                                   "image": "web", "image_version": "1"}}})");
  ASSERT_EQ(one.size(), 1U);
  EXPECT_EQ(one[0].state, "quarantined");
  EXPECT_EQ(one[0].since, 0) << "nobody has told";
}

TEST(host_states, ignore_a_refusal_of_evidence_that_anyone_could_have_sent) {
  const auto one = states(
      R"({"a": {"reachable": true, "status": {"state": "attested", "last_attested": 99}}})",
      R"({"a": {"last_attested": 1, "verdict": {"at": 2, "accepted": false, "check": "x"}}})");
  EXPECT_EQ(one.at(0).state, "attested");
  EXPECT_EQ(one.at(0).since, 1) << "the nodes' time, not the host's";
}

TEST(host_states, are_refused_whatever_the_host_reports) {
  const auto* const refusal = R"({"a": {"last_attested": 1, "failed_since": 2, "verdict": {"at": 2,
      "accepted": false, "authentic": true, "check": "base-image", "change": "kernel"}}})";
  const std::pair<std::string, std::string> reports[] = {
      {R"({"state": "attested"})", "kernel; the host claims to be attested"},
      {R"({"state": "unconfigured"})", "kernel"},
      {R"({"state": "failed", "check": "x", "error": "e"})", "kernel; the host reports: e"}};
  for (const auto& [status, why] : reports) {
    const auto reported = R"({"a": {"reachable": true, "status": )" + status + "}}";
    const auto one = states(reported.c_str(), refusal).at(0);
    EXPECT_EQ(one.state, "refused") << status;
    EXPECT_EQ(one.why, why);
    EXPECT_TRUE(one.awaits_approval) << status;
  }
}

TEST(host_states, are_refused_if_no_node_ever_accepted_the_host) {
  const auto one = states(R"({"a": {"reachable": true, "status": {"state": "attested"}}})",
                          R"({"a": {"verdict": {"at": 1, "accepted": false, "check": "x"}}})");
  EXPECT_EQ(one.at(0).state, "refused");
}

TEST(host_states, of_hosts_that_are_no_members_are_what_nodes_say) {
  const auto all =
      states("{}", R"({"a": {"last_attested": 5, "verdict": {"at": 5, "accepted": true}},
                       "b": {"verdict": {"at": 7, "accepted": false, "check": "base-image",
                                         "message": "PCR 4 differs"}}})");
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(all[0].host + all[0].state + all[0].why, "brefusedPCR 4 differs");
  EXPECT_TRUE(all[0].awaits_approval);
  EXPECT_EQ(all[0].since, 7);
  EXPECT_EQ(all[1].host + all[1].state, "aattested");
}

TEST(host_states, have_the_facts_of_a_node_or_else_those_of_its_sentence) {
  const auto all = states("{}", R"({
      "a": {"verdict": {"at": 1, "change": "MokList", "change_facts": {"unusual": "given"}}},
      "b": {"verdict": {"at": 1, "change": "MokList"}},
      "c": {"verdict": {"at": 1, "accepted": true, "next_boot": "command line: +a"}}})");
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all[0].change_facts.unusual, "given");
  EXPECT_EQ(all[1].change_facts.unusual, "Secure Boot has changed");
  EXPECT_EQ(all[2].next_boot_facts.unusual, "other kernel arguments");

  host_listing listing;
  for (const auto& one : all)
    listing.hosts.push_back({one, "", ""});
  const auto page = page_of_hosts(listing, {}).at("hosts").as_array();
  EXPECT_EQ(listed_host_of(page.at(0).as_object()).change_facts, all[0].change_facts);
  EXPECT_EQ(page.at(2).at("next_boot_facts").at("unusual"), "other kernel arguments");
}

TEST(host_states, of_an_earlier_coordinator_get_facts_from_their_sentences) {
  const auto host = listed_host_of({{"change", "option ROMs"}, {"next_boot", "PCR 12"}});
  EXPECT_EQ(host.change_facts.unusual, "other code on a card");
  EXPECT_EQ(host.next_boot_facts.unusual, "other kernel arguments");
}

TEST(host_states, show_who_quarantined_a_host_and_keep_that_time) {
  const auto host = states("{}", R"({"a": {"quarantined": true, "failed_since": 1799000000,
      "verdict": {"at": 1799000000, "check": "host-quarantined"},
      "quarantine": {"by": "ann", "since": 1798980840, "reason": "stolen"}}})")
                        .at(0);
  EXPECT_EQ(host.why, "stolen (ann, 3 Jan 12:54 UTC)");
  EXPECT_EQ(host.since, 1798980840);
}

TEST(host_states, do_not_wait_with_a_rejected_boot) {
  const auto all = states("{}", R"({
      "a": {"verdict": {"at": 1, "change": "kernel"}, "rejection": {"by": "ann", "reason": "no"}},
      "b": {"verdict": {"at": 1, "accepted": true}, "rejection": {"by": "ann"}}})");
  EXPECT_EQ(all.at(0).why, "rejected: no (ann); kernel");
  EXPECT_EQ(all.at(1).why, "the next boot is rejected: no reason given (ann)");
  host_listing listing;
  for (const auto& one : all)
    listing.hosts.push_back({one, "", ""});
  const auto page = page_of_hosts(listing, {});
  for (const auto& one : page.at("hosts").as_array()) {
    const auto host = listed_host_of(one.as_object());
    EXPECT_TRUE(host.is_rejected);
    EXPECT_FALSE(host.awaits_approval);
  }
}

TEST(host_states, prefer_the_facts_of_an_announced_boot_to_its_sentence) {
  const auto all = states("{}", R"({"a": {"next_boot_facts": {"unusual": "given"},
      "verdict": {"at": 1, "accepted": true, "next_boot": "command line: +a"}}})");
  EXPECT_EQ(all.at(0).next_boot_facts.unusual, "given");
}

TEST(host_states, have_no_facts_of_a_boot_that_the_nodes_have_missed) {
  const char* const verdict = R"({"a": {"verdict": {"at": 1, "accepted": true, "firmware": "f"},
      "last_attested": 1, "running": {"is_own": true}, "boot_order": 4294967303}})";
  const auto state_in_boot = [verdict](const std::string& count) {
    const auto status = R"({"a": {"reachable": true, "status": {"state": "attested",
        "ak_name": "0001", "boot": {"reset_count": )" +
                        count + "}}}}";
    return states(status.c_str(), verdict).at(0);
  };
  EXPECT_TRUE(state_in_boot("7").running);
  EXPECT_TRUE(state_in_boot("6").running) << "the host's report may be the older one";
  const auto rebooted = state_in_boot("8");
  EXPECT_FALSE(rebooted.running);
  EXPECT_EQ(rebooted.firmware, "");
  EXPECT_TRUE(rebooted.is_disputed) << "it is asked to attest again";
}

TEST(host_states, survive_answers_of_another_form) {
  const auto one = states(R"({"a": 1, "b": {"status": []}})", R"({"c": {"verdict": "x"}})");
  EXPECT_EQ(one.size(), 3U);
}

} // namespace custos::coordinator
