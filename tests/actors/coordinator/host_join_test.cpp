// Hosts that join by a token, and hosts that are removed.

#include "tests/actors/coordinator/fixture.hpp"
#include "tests/unit/actors/coordinator/breakable_store.hpp"

namespace custos::coordinator::host_join_tests {

namespace {

namespace bj = boost::json;
using testing::HasSubstr;

const std::string prod = "/custos/v1/clusters/prod";
const std::string hosts = "/custos/v1/hosts";

class host_join_test : public test::coordinator_fixture {
protected:
  /// The secret, as the fixture shows it.
  std::string token(const std::string& more = "") {
    const auto made =
        send("POST", prod + "/join-tokens", R"({"url":"https://c.example.org")" + more + "}");
    EXPECT_EQ(made.status, 201U) << made.body;
    return crypto::base64url(
        crypto::from_hex(std::string_view(object_of(made).at("token").as_string())).value());
  }
  http::response join(const std::string& secret, const std::string& host,
                      const crypto::certificate& certificate) {
    return send("POST", hosts,
                bj::serialize(bj::object{
                    {"secret", secret}, {"host", host}, {"url", "https://" + host + ":443"}}),
                {}, certificate);
  }
  static crypto::certificate certificate_of(const std::string& host) {
    return certificates().make(host, false, crypto::generate_p256().value(), &certificates().ca);
  }
  bool is_member(const std::string& id) {
    const auto members = known->members("prod");
    return std::any_of(members.begin(), members.end(), [&](const auto& m) { return m.id == id; });
  }
  static constexpr auto binding = R"({"ek_spki_sha256":"00","quarantined":false})";
};

} // namespace

TEST_F(host_join_test, a_token_makes_a_host_a_member_that_is_known_by_its_certificate) {
  const auto certificate = certificate_of("h9");
  const auto secret = token();
  const auto joined = join(secret, "h9", certificate);
  ASSERT_EQ(joined.status, 201U) << joined.body;
  EXPECT_EQ(object_of(joined), (bj::object{{"cluster", "prod"},
                                           {"management_ca", "PEM of the CA"},
                                           {"manager", "coordinator"}}));
  EXPECT_TRUE(is_member("h9"));
  EXPECT_EQ(join(secret, "h9", certificate).status, 201U) << "the answer may have been lost";
  expect_error(join(secret, "h10", certificate_of("h10")), 401, "UNAUTHENTICATED", "/secret");
  EXPECT_FALSE(is_member("h10"));
  const auto configured = send("POST", hosts + "/h9/configuration", "", {}, certificate);
  EXPECT_EQ(configured.status, 201U) << configured.body;
  EXPECT_FALSE(at("h9").calls.empty()) << "it was told what to use";
  expect_error(send("POST", hosts + "/h9/configuration", "", {}, certificate_of("h9")), 401,
               "UNAUTHENTICATED", "client certificate");
  for (const auto& record : audit)
    EXPECT_THAT(record.detail + record.object, testing::Not(HasSubstr(secret)));
}

TEST_F(host_join_test, an_id_is_one_hosts_alone_and_costs_no_use) {
  const auto secret = token();
  expect_error(join(secret, "h1", certificate_of("h1")), 400, "ALREADY_EXISTS", "/host");
  EXPECT_EQ(join(secret, "h9", certificate_of("h9")).status, 201U);
}

TEST_F(host_join_test, a_host_is_a_member_only_when_its_use_of_the_token_is_stored) {
  const auto kept = std::make_shared<breakable_store>();
  joining->tokens = host_tokens::open(kept).value();
  const auto secret = token();
  kept->broken = true;
  EXPECT_GE(join(secret, "h8", certificate_of("h8")).status, 500U);
  EXPECT_FALSE(is_member("h8"));
  kept->broken = false;
  EXPECT_EQ(join(secret, "h9", certificate_of("h9")).status, 201U) << "the failure cost no use";
  const auto stored = host_tokens::open(kept).value()->list(now).begin()->second;
  EXPECT_EQ(stored.used_by.size(), 1U);
  EXPECT_EQ(stored.completed, stored.used_by);
}

TEST_F(host_join_test, only_those_who_may_make_tokens_and_only_for_hosts) {
  const std::string body = R"({"url":"https://c"})";
  EXPECT_EQ(send("POST", prod + "/join-tokens", body, {}, certificates().auditor).status, 403U);
  expect_error(send("POST", "/custos/v1/clusters/ta/join-tokens", body), 404, "NOT_FOUND",
               "cluster");
  expect_error(send("POST", prod + "/join-tokens", "{}"), 400, "INVALID_ARGUMENT", "/url");
  expect_error(send("POST", prod + "/join-tokens", R"({"url":"https://c","life_s":1})"), 400,
               "INVALID_ARGUMENT", "/life_s");
  expect_error(join("AAAA", "h9", certificate_of("h9")), 401, "UNAUTHENTICATED", "/secret");
}

TEST_F(host_join_test, a_host_that_is_removed_is_stripped_and_in_quarantine) {
  for (const auto& node : nodes())
    at(node).objects["hosts/h1"] = binding;
  const auto removed = send("DELETE", prod + "/members/h1");
  ASSERT_EQ(removed.status, 200U) << removed.body;
  EXPECT_EQ(object_of(removed), bj::parse(R"({"stripped":true,"quarantined_in":["ta"]})"));
  EXPECT_FALSE(is_member("h1"));
  EXPECT_EQ(at("h1").calls.back().path, "/host/v1/membership");
  EXPECT_EQ(bj::parse(at("n2").objects["hosts/h1"]).at("quarantined"), true);
}

TEST_F(host_join_test, a_quarantine_waits_for_every_node_that_answers) {
  for (const auto& node : nodes())
    at(node).objects["hosts/h1"] = binding;
  at("n3").away = true;
  const auto removed = send("DELETE", prod + "/members/h1");
  ASSERT_EQ(removed.status, 200U) << removed.body;
  for (const auto* const node : {"n1", "n2"})
    EXPECT_EQ(at(node).calls.back().path, "/config/v1/status") << node;
}

TEST_F(host_join_test, a_host_that_is_away_keeps_what_it_has_in_quarantine) {
  at("h1").away = true;
  for (const auto& node : nodes())
    at(node).objects["hosts/h1"] = binding;
  const auto removed = object_of(send("DELETE", prod + "/members/h1"));
  EXPECT_EQ(removed.at("stripped"), false);
  EXPECT_THAT(std::string(removed.at("details").as_string()), HasSubstr("h1"));
  EXPECT_EQ(removed.at("quarantined_in"), bj::array{"ta"});
  EXPECT_FALSE(is_member("h1"));
}

TEST_F(host_join_test, a_removal_that_could_revoke_nothing_can_be_repeated) {
  for (const auto& node : nodes())
    at(node).away = true;
  expect_error(send("DELETE", prod + "/members/h1"), 503, "SERVICE_UNAVAILABLE", "");
  EXPECT_TRUE(is_member("h1"));
  for (const auto& node : nodes())
    at(node).away = false;
  EXPECT_EQ(object_of(send("DELETE", prod + "/members/h1")).at("quarantined_in"), bj::array())
      << "it never attested";
  EXPECT_FALSE(is_member("h1"));
}

} // namespace custos::coordinator::host_join_tests
