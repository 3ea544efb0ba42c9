// The preview of a change, the lockouts of the overview, and the wait for followers.

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::coordinator {

namespace {

namespace bj = boost::json;

class impact_routes_test : public test::authority_fixture {
protected:
  /// Only n2 has the newest verdict on "moved". Both nodes know "stays", and n1 is the newer.
  impact_routes_test() {
    answer("n1", "GET /attestation/v1/hosts", R"({"verdicts": [{"accepted": true}],
           "rows": [["moved", 0, 5, 5, 0, false], ["stays", 0, 9, 9, 0, false]]})");
    answer("n2", "GET /attestation/v1/hosts", R"({"verdicts": [{"accepted": true}],
           "rows": [["moved", 0, 7, 7, 0, false], ["stays", 0, 2, 2, 0, false]]})");
    answer("n3", "GET /attestation/v1/hosts", R"({"verdicts": [], "rows": []})");
  }
  void answer(const std::string& node, const std::string& call, const std::string& body) {
    at(node).instead[call] = test::json_answer(body);
  }
  void lose_disk_at_n1(const std::string& call) {
    answer(
        "n1", call,
        R"({"groups": [{"effect": {"loses": ["disk"]}, "hosts": ["moved"]}], "next": "moved", "bound": 2})");
    answer("n1", call + "?after=moved",
           R"({"groups": [{"effect": {"loses": ["disk"]}, "hosts": ["stays"]}]})");
  }
  http::response preview() {
    return send("POST", kms_ + "impact", R"({"erase": [{"kind": "denials", "name": "x"}]})");
  }
  std::size_t status_calls(const std::string& node) {
    return static_cast<std::size_t>(std::ranges::count_if(
        at(node).calls, [](const auto& c) { return c.path == "/config/v1/status"; }));
  }
  void create_group(const std::string& name) {
    EXPECT_EQ(send("POST", kms_ + "host-groups", R"({"name": ")" + name + R"("})").status, 201U);
  }

private:
  const std::string kms_ = "/custos/v1/trust-authority-clusters/ta/kms/";
};

} // namespace

TEST_F(impact_routes_test, judges_each_host_by_its_newest_verdict) {
  lose_disk_at_n1("POST /keys/v1/admin/impact");
  const auto impact = object_of(preview());
  EXPECT_EQ(impact.at("losing"), bj::parse(R"({"count": 1, "hosts": ["stays"]})"));
  EXPECT_EQ(impact.at("denials").at(0).at("matching").at("count"), 0);
  EXPECT_EQ(impact.at("unknown"), bj::array());
  EXPECT_TRUE(audit.empty());
}

TEST_F(impact_routes_test, names_the_nodes_that_cannot_tell) {
  at("n2").instead["POST /keys/v1/admin/impact"] =
      http::problem(make_error(errc::not_found, "there is no such resource"));
  answer("n3", "POST /keys/v1/admin/impact", R"({"next": "same"})");
  EXPECT_EQ(
      object_of(preview()).at("unknown"),
      bj::parse(R"(["n2: it runs an earlier release", "n3: its list of hosts does not end"])"));
  at("n1").instead["POST /keys/v1/admin/impact"] =
      http::problem(field_error(errc::not_found, "/changes/0", "there is no denial x"));
  EXPECT_EQ(preview().status, 400U);
}

TEST_F(impact_routes_test, shows_lockouts_in_the_overview_with_and_without_hosts) {
  lose_disk_at_n1("GET /keys/v1/admin/lockouts");
  at("n3").away = true;
  for (const auto* const hosts : {"true", "false"}) {
    const auto all = object_of(send("GET", "/custos/v1/overview", "", {{"hosts", hosts}}));
    const auto& cluster = all.at("trust_authority").as_array().back();
    EXPECT_EQ(cluster.at("locked_out"),
              bj::parse(R"([{"provider": "disk", "hosts": {"count": 1, "hosts": ["stays"]}}])"));
    EXPECT_EQ(cluster.at("locked_out_unknown").as_array().size(), 1U);
  }
}

TEST_F(impact_routes_test, waits_for_followers_but_only_once_for_one_that_is_away) {
  at("n3").away = true;
  create_group("a");
  create_group("b");
  EXPECT_EQ(status_calls("n2"), 2U);
  EXPECT_THAT(at("n2").calls.back().headers,
              testing::Contains(testing::Pair("Custos-Consistency", "linearizable")));
  EXPECT_EQ(status_calls("n3"), 1U);
}

} // namespace custos::coordinator
