// How everything stands, in one answer.

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::coordinator {

namespace {

namespace bj = boost::json;

class overview_test : public test::authority_fixture {
protected:
  overview_test() {
    for (const auto& id : nodes()) {
      at(id).objects["key-providers/disk"] = "{}";
      reports(id, "ok");
      judged(id, "[]");
    }
  }
  void reports(const std::string& node, const std::string& health) {
    at(node).instead["GET /keys/v1/admin/providers/disk/status"] =
        test::json_answer(R"({"provider": "disk", "health": ")" + health +
                          R"(", "servers": [{"server": "kms1", "health": ")" + health +
                          R"(", "detail": "refused"}]})");
  }
  void judged(const std::string& node, const std::string& hosts) {
    at(node).instead["GET /attestation/v1/hosts"] =
        test::json_answer(R"({"known": 1, "hosts": )" + hosts + "}");
  }
  bj::object overview(const crypto::certificate& peer = certificates().administrator) {
    return object_of(send("GET", "/custos/v1/overview", "", {}, peer));
  }
  /// "h1 attested, h2 refused"
  std::string listed(std::map<std::string, std::string, std::less<>> query = {}) {
    const auto page = object_of(send("GET", "/custos/v1/hosts", "", std::move(query)));
    std::vector<std::string> out;
    for (const auto& one : page.at("hosts").as_array())
      out.push_back(std::string(one.at("host").as_string()) + " " +
                    one.at("state").as_string().c_str());
    return joined(out);
  }
  /// What is told of one cluster.
  static bj::object of(const std::string& cluster, const bj::object& all, const char* part) {
    for (const auto& one : all.at(part).as_array())
      if (one.at("cluster") == bj::value(cluster))
        return one.as_object();
    ADD_FAILURE() << cluster << " is missing";
    return {};
  }
};

} // namespace

TEST_F(overview_test, tells_nodes_their_leader_and_key_providers) {
  reports("n2", "error");
  at("n3").away = true;
  const auto cluster = of("ta", overview(), "trust_authority");
  EXPECT_EQ(cluster.at("leader"), "n1");
  EXPECT_EQ(cluster.at("nodes").as_array().at(2).at("answers"), false);
  EXPECT_EQ(cluster.at("key_providers"),
            bj::parse(R"([{"provider": "disk", "health": "error", "detail": "kms1: refused",
                           "owners": {}}])"))
      << "the worst that a node says";
}

TEST_F(overview_test, counts_a_node_that_has_just_joined) {
  for (const auto* const id : {"n1", "n2", "n3", "n4"})
    stands(id, {"n1", "n2", "n3", "n4"});
  const auto listed_nodes = of("ta", overview(), "trust_authority").at("nodes").as_array();
  ASSERT_EQ(listed_nodes.size(), 4U);
  EXPECT_EQ(listed_nodes.back().at("node"), "n4");
  EXPECT_EQ(listed_nodes.back().at("answers"), true);
}

TEST_F(overview_test, a_report_names_the_missing_log_of_a_node_that_has_just_joined) {
  for (const auto& id : nodes()) {
    stands(id, {"n1", "n2", "n3", "n4"});
    at(id).instead["GET /audit/v1/copies"] =
        test::json_answer(R"({"node": ")" + id + R"(", "copies": []})");
  }
  at("n4").away = true;
  const auto report = object_of(send("GET", "/custos/v1/report"));
  ASSERT_TRUE(report.contains("notes")) << report;
  EXPECT_NE(bj::serialize(report.at("notes")).find("The log of n4"), std::string::npos) << report;
}

TEST_F(overview_test, a_report_lists_a_host_as_away_as_soon_as_its_findings_do) {
  for (const auto& id : nodes())
    at(id).instead["GET /audit/v1/copies"] =
        test::json_answer(R"({"node": ")" + id + R"(", "copies": []})");
  at("h1").instead["GET /host/v1/status"] = test::json_answer(R"({"state": "attested"})");
  judged("n1", R"([{"host": "h1", "verdict": {"at": 5, "accepted": true}}])");
  const auto state_in_report = [this] {
    return object_of(send("GET", "/custos/v1/report")).at("hosts").at(0).at("state");
  };
  EXPECT_EQ(state_in_report(), "attested");
  at("h1").away = true;
  EXPECT_EQ(state_in_report(), "away");
}

TEST_F(overview_test, counts_hosts_by_state) {
  at("h1").instead["GET /host/v1/status"] = test::json_answer(R"({"state": "attested"})");
  at("h2").instead["GET /host/v1/status"] =
      test::json_answer(R"({"state": "failed", "check": "base-image", "error": "no image"})");
  at("h3").away = true;
  judged("n1", R"([{"host": "h2", "verdict": {"at": 5, "accepted": false, "check": "base-image"}},
                   {"host": "h1", "verdict": {"at": 5, "accepted": true}},
                   {"host": "stranger", "verdict": {"at": 5, "accepted": false, "check": "x"}}])");
  EXPECT_EQ(of("prod", overview(), "trusted").at("hosts"),
            bj::parse(R"({"attested": 1, "refused": 1, "away": 1})"));
}

TEST_F(overview_test, keeps_a_refusal_that_a_host_covers_with_unsigned_evidence_at_another_node) {
  judged("n1", R"([{"host": "h1", "last_attested": 3, "failed_since": 10, "verdict":
      {"at": 10, "accepted": false, "authentic": true, "check": "base-image"}}])");
  judged("n2", R"([{"host": "h1", "last_attested": 5, "failed_since": 0, "verdict":
      {"at": 11, "accepted": false, "check": "quote-signature"}}])");
  EXPECT_EQ(of("prod", overview(), "trusted").at("hosts"),
            bj::parse(R"({"refused": 1, "unconfirmed": 2})"));
  const auto page =
      object_of(send("GET", "/custos/v1/trust-authority-clusters/ta/attestation/hosts"));
  EXPECT_EQ(page.at("hosts").at(0).at("failed_since"), 10);
}

TEST_F(overview_test, drops_a_refusal_when_another_node_accepts_the_host_in_the_same_second) {
  judged("n1", R"([{"host": "h1", "failed_since": 10, "verdict":
      {"at": 10, "accepted": false, "authentic": true, "check": "base-image"}}])");
  judged("n2", R"([{"host": "h1", "last_attested": 10, "verdict": {"at": 10, "accepted": true}}])");
  EXPECT_EQ(of("prod", overview(), "trusted").at("hosts"),
            bj::parse(R"({"attested": 1, "unconfirmed": 2})"));
}

TEST_F(overview_test, counts_a_host_with_an_invalid_status_as_unknown) {
  at("h1").instead["GET /host/v1/status"] = test::json_answer(R"({"state": "a\nb"})");
  EXPECT_EQ(of("prod", overview(), "trusted").at("hosts"),
            bj::parse(R"({"unknown": 1, "unconfirmed": 2})"));
}

TEST_F(overview_test, refuses_a_patience_that_is_none) {
  const auto refused = send("GET", "/custos/v1/overview", "", {{"patience-ms", "soon"}});
  expect_error(refused, 400, "INVALID_ARGUMENT", "patience-ms");
}

TEST_F(overview_test, can_leave_hosts_alone) {
  ASSERT_TRUE(
      known->add_member({"h9", "prod", "https://h9:443", certificates().stranger.pem()}).ok());
  const auto all = object_of(send("GET", "/custos/v1/overview", "", {{"hosts", "false"}}));
  EXPECT_EQ(of("ta", all, "trust_authority").at("leader"), "n1");
  EXPECT_TRUE(at("h1").calls.empty());
  EXPECT_EQ(all.at("certificates").as_array().size() + 1,
            overview().at("certificates").as_array().size());
}

TEST_F(overview_test, lists_hosts_without_waiting_for_them) {
  at("h1").instead["GET /host/v1/status"] = test::json_answer(R"({"state": "attested"})");
  at("h2").instead["GET /host/v1/status"] =
      test::json_answer(R"({"state": "failed", "check": "base-image"})");
  at("h3").away = true;
  judged("n1",
         R"([{"host": "h2", "verdict": {"at": 5, "accepted": false, "check": "base-image"}}])");
  EXPECT_EQ(listed(), "h2 refused, h1 unknown, h3 unknown");
  EXPECT_EQ(listed({{"max-age-s", "5"}}), "h2 refused, h1 unknown, h3 unknown");
  EXPECT_EQ(listed(), "h2 refused, h3 away, h1 unconfirmed");
  judged("n2", R"([{"host": "h2", "verdict": {"at": 1750000001, "accepted": true}}])");
  EXPECT_EQ(listed({{"host", "h2"}}), "h2 attested") << "a verdict that is newer than its own word";
  EXPECT_EQ(at("h1").count("GET"), 1U);
  EXPECT_EQ(at("h1").count("POST"), 1U) << "it is asked once to prove its claim";
}

TEST_F(overview_test, asks_no_host_for_a_caller_who_takes_an_old_listing) {
  EXPECT_EQ(listed({{"max-age-s", "5"}}), "h1 unknown, h2 unknown, h3 unknown");
  EXPECT_TRUE(at("h1").calls.empty());
}

TEST_F(overview_test, filters_sorts_and_pages_hosts) {
  at("h1").away = at("h2").away = at("h3").away = at("n3").away = true;
  judged("n1", R"([{"host": "Db", "verdict": {"at": 5, "accepted": true, "image": "base"}},
                   {"host": "web", "verdict": {"at": 5, "accepted": false, "message": "a DB"}}])");
  EXPECT_EQ(listed({{"search", "dB"}}), "web refused, Db attested");
  EXPECT_EQ(listed({{"image", "base"}}), "Db attested");
  EXPECT_EQ(listed({{"cluster", "prod"}, {"sort", "-host"}, {"offset", "1"}, {"limit", "1"}}),
            "h2 away");
  EXPECT_EQ(listed({{"offset", "4294967295"}}), "");
  const auto page = object_of(send("GET", "/custos/v1/hosts", "", {{"state", "refused"}}));
  EXPECT_EQ(page.at("matching"), 1);
  EXPECT_EQ(page.at("states"), bj::parse(R"({"attested": 1, "refused": 1, "away": 3})"));
  EXPECT_EQ(page.at("hosts").at(0).at("authority"), "ta");
  EXPECT_THAT(page.at("details").at(0).as_string().c_str(), ::testing::StartsWith("n3: "));
  for (const auto* const name : {"sort", "limit", "offset", "max-age-s", "colour"})
    expect_error(send("GET", "/custos/v1/hosts", "", {{name, "-1"}}), 400, "INVALID_ARGUMENT",
                 name);
}

TEST_F(overview_test, continues_a_list_after_a_host) {
  judged("n1", R"([{"host": "a", "verdict": {"at": 5, "accepted": true}},
                   {"host": "z", "verdict": {"at": 5, "accepted": false}}])");
  EXPECT_EQ(
      listed({{"max-age-s", "9"}, {"after", "z"}, {"after-state", "refused"}, {"limit", "1"}}),
      "h1 unknown");
  EXPECT_EQ(listed({{"max-age-s", "9"}, {"after", "h2"}, {"after-state", "unknown"}}),
            "h3 unknown, a attested");
  expect_error(send("GET", "/custos/v1/hosts", "", {{"after", "a"}}), 400, "INVALID_ARGUMENT",
               "after");
}

TEST_F(overview_test, counts_a_large_fleet_by_the_verdicts_and_lists_its_first_expiries) {
  std::vector<member> many;
  bj::array rows;
  for (std::size_t i = 0; i < awaited_hosts_max; ++i) {
    const auto id = "m" + std::to_string(10000 + i);
    many.push_back({id, "prod", "https://" + id + ":443", certificates().stranger.pem()});
    rows.push_back(bj::array{id, i == 0 ? 1 : 0, 5, 5, 0, i == 1});
  }
  crypto::certificate_request soon;
  soon.common_name = "soon";
  soon.not_before = now - 1;
  soon.not_after = now + 1;
  const auto& key = certificates().ca_key;
  many.back().certificate = crypto::issue_certificate(soon, key, key, nullptr).value().pem();
  ASSERT_TRUE(known->add_members(many).ok());
  at("n1").instead["GET /attestation/v1/hosts"] = test::json_answer(bj::serialize(bj::object{
      {"verdicts", bj::parse(R"([{"accepted": true}, {"accepted": false}])")}, {"rows", rows}}));
  at("n3").away = true;

  const auto all = overview();
  EXPECT_EQ(of("prod", all, "trusted").at("hosts"),
            bj::parse(R"({"attested": 1998, "refused": 1, "quarantined": 1, "unknown": 3})"));
  EXPECT_EQ(all.at("omits_certificates"), true);
  EXPECT_EQ(all.at("certificates").at(0).at("name"), bj::value(many.back().id));
  EXPECT_LT(all.at("certificates").as_array().size(), 110U);
  EXPECT_EQ(all.at("missing_verdicts").as_array().size(), 1U);
  EXPECT_EQ(at("h1").calls.size(), 1U) << "the hosts are asked in the background";
  EXPECT_EQ(object_of(send("GET", "/custos/v1/trust-authority-clusters/ta/attestation/hosts"))
                .at("is_large_fleet"),
            true);
}

TEST_F(overview_test, tells_of_a_node_whose_pages_of_hosts_do_not_go_on) {
  judged("n1", bj::serialize(bj::array(1000, bj::parse(R"({"host": "same"})"))));
  const auto page = object_of(send("GET", "/custos/v1/hosts"));
  EXPECT_THAT(bj::serialize(page.at("details")), ::testing::HasSubstr("expected the next hosts"));
}

} // namespace custos::coordinator
