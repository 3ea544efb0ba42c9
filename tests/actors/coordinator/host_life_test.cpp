// Hosts that get another TPM or another id, and hosts that get no keys.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator {

namespace {

namespace bj = boost::json;
using testing::HasSubstr;

const std::string authority = "/custos/v1/trust-authority-clusters/ta";

class host_life_test : public test::coordinator_fixture {
protected:
  /// What the host says after it attested, and when it is asked.
  void says(const std::string& state, const std::string& check, const std::string& error) {
    const auto status = test::json_answer(bj::serialize(bj::object{
        {"state", bj::string(state)}, {"check", bj::string(check)}, {"error", bj::string(error)}}));
    at("h1").instead["POST /host/v1/attest"] = status;
    at("h1").instead["GET /host/v1/status"] = status;
  }
};

class replaced_tpm_test : public host_life_test {
protected:
  /// The agent is of an earlier release, which reports its key without a proof.
  replaced_tpm_test() {
    at("h1").instead["GET /host/v1/tpm/proofs"] =
        http::problem(make_error(errc::not_found, "no route"));
    at("h1").instead["GET /host/v1/tpm/identity"] =
        test::json_answer(bj::serialize(bj::object{{"public_key", new_key.public_pem()}}));
  }
  const crypto::key new_key = crypto::generate_p256().value();
  http::response replace() { return send("POST", authority + "/attestation/hosts/h1/replace-tpm"); }
  std::size_t forgotten() {
    return at("n1").count("DELETE") + at("n2").count("DELETE") + at("n3").count("DELETE");
  }
};

class key_access_test : public host_life_test {
protected:
  key_access_test() { says("attested", "", ""); }
  /// The answer of a node that judged the host last at that time.
  void judged(const std::string& node, int when, bool gets_keys) {
    at(node).instead["POST /keys/v1/admin/providers/disk/hosts/h1/explain"] =
        test::json_answer(bj::serialize(bj::object{
            {"at", when}, {"gets_keys", gets_keys}, {"message", "as " + node + " says"}}));
  }
  http::response ask() { return send("GET", authority + "/kms/providers/disk/hosts/h1"); }
};

class renamed_host_test : public host_life_test {
protected:
  renamed_host_test() {
    const std::pair<const char*, const char*> kept[] = {
        {"hosts/h1", R"({"ek_spki_sha256":"aa","quarantined":false,"ak_name":"0b"})"},
        {"host-boots/h1", R"({"boots":[],"revision":7})"},
        {"host-groups/web", R"({"description":"","hosts":["h1","web-*"]})"},
        {"key-providers/disk", R"({"access":{"hosts":["a","h1"],"images":[]}})"},
        {"key-providers/tape", R"({"access":{"hosts":["a"],"images":[]}})"}};
    for (const auto& id : nodes())
      for (const auto& [name, document] : kept)
        at(id).objects[name] = document;
  }
  http::response rename(const std::string& body, const std::string& host = "h1") {
    return send("POST", "/custos/v1/clusters/prod/members/" + host + "/rename", body);
  }
  bj::value object(const std::string& name) { return bj::parse(at("n2").objects[name]); }
  std::vector<std::string> hosts() {
    std::vector<std::string> out;
    for (const auto& m : known->members("prod"))
      out.push_back(m.id);
    return out;
  }
};

} // namespace

TEST_F(renamed_host_test, keeps_what_it_has) {
  const auto url = known->members("prod").front().url;
  const auto a = rename(R"({"id":"shop-1"})");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(bj::value(object_of(a)),
            bj::parse(R"({"host":"shop-1","knows_its_id":false,"has_stored_id":true})"));
  EXPECT_EQ(object("hosts/shop-1"),
            bj::parse(R"({"ek_spki_sha256":"aa","quarantined":false,"ak_name":"0b"})"));
  EXPECT_EQ(object("host-boots/shop-1"), bj::parse(R"({"boots":[],"revision":1})"));
  EXPECT_EQ(object("host-groups/web").at("hosts"), bj::parse(R"(["web-*","shop-1"])"));
  EXPECT_EQ(object("key-providers/disk").at("access").at("hosts"), bj::parse(R"(["a","shop-1"])"));
  EXPECT_EQ(object("key-providers/tape").at("access").at("hosts"), bj::parse(R"(["a"])"));
  EXPECT_THAT(hosts(), testing::ElementsAre("h2", "h3", "shop-1"));
  EXPECT_EQ(known->members("prod").back().url, url);
  EXPECT_FALSE(at("n1").objects.contains("hosts/h1")) << "its former id is free";
}

TEST_F(renamed_host_test, may_be_asked_for_again) {
  EXPECT_EQ(rename(R"({"id":"shop-1"})").status, 200U);
  for (const auto& id : nodes())
    at(id).objects.erase("hosts/h1"); // as nodes do when they forget it
  at("shop-1").instead["GET /host/v1/status"] = test::json_answer(R"({"host":"shop-1"})");
  EXPECT_EQ(object_of(rename(R"({"id":"shop-1"})")).at("knows_its_id"), true);
  EXPECT_EQ(at("shop-1").count("POST"), 1U) << "it attests";
}

TEST_F(renamed_host_test, has_its_keys_moved_by_another_node_if_a_disk_is_full) {
  at("n1").instead["POST /keys/v1/admin/register-moves"] =
      http::problem(make_error(errc::storage_failure, "disk full"));
  const auto a = rename(R"({"id":"shop-1"})");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_THAT(hosts(), testing::ElementsAre("h2", "h3", "shop-1"));
}

TEST_F(renamed_host_test, is_reported_as_half_done_if_no_node_can_move_its_keys) {
  const std::string move = "POST /keys/v1/admin/register-moves";
  for (const auto& id : nodes())
    at(id).instead[move] = http::problem(make_error(errc::storage_failure, "disk full"));
  EXPECT_THAT(rename(R"({"id":"shop-1"})").body, HasSubstr("is half done, so repeat it"));
  at("n3").instead.erase(move);
  EXPECT_EQ(rename(R"({"id":"shop-1"})").status, 200U);
  EXPECT_THAT(hosts(), testing::ElementsAre("h2", "h3", "shop-1"));
}

TEST_F(renamed_host_test, takes_no_id_that_is_in_use_and_leaves_no_quarantine) {
  expect_error(rename(R"({"id":"h2"})"), 400, "ALREADY_EXISTS", "/id");
  expect_error(rename(R"({"id":"a/b"})"), 400, "INVALID_ARGUMENT", "/id");
  expect_error(rename(R"({"id":"x"})", "gone"), 404, "NOT_FOUND", "member");
  for (const auto& id : nodes())
    at(id).objects["hosts/shop-1"] = R"({"ek_spki_sha256":"bb","quarantined":false})";
  expect_error(rename(R"({"id":"shop-1"})"), 400, "ALREADY_EXISTS", "/id");
  for (const auto& id : nodes())
    at(id).objects["hosts/h1"] = R"({"ek_spki_sha256":"aa","quarantined":true})";
  EXPECT_EQ(rename(R"({"id":"shop-2"})").status, 403U);
  EXPECT_THAT(hosts(), testing::ElementsAre("h1", "h2", "h3"));
}

TEST_F(renamed_host_test, loses_nothing_with_its_other_entry) {
  auto again = known->members("prod").front();
  again.id = "old";
  ASSERT_TRUE(known->add_member(again));
  const auto told = object_of(send("DELETE", "/custos/v1/clusters/prod/members/old"));
  EXPECT_EQ(told.at("stripped"), false);
  EXPECT_THAT(std::string(told.at("details").as_string()), HasSubstr("also h1"));
  EXPECT_EQ(at("old").count("DELETE") + at("old").count("PUT") + at("h1").count("DELETE"), 0U);
  EXPECT_THAT(hosts(), testing::ElementsAre("h1", "h2", "h3"));
}

TEST_F(replaced_tpm_test, is_bound_where_nodes_refuse_the_host_for_it) {
  says("failed", "host-binding", "the host id is bound to another endorsement key");
  const auto a = replace();
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_THAT(at("n2").objects["hosts/h1"],
              HasSubstr(crypto::hex(crypto::sha256(new_key.spki_der()))));
  EXPECT_EQ(at("h1").count("POST"), 2U) << "it attests again";
  EXPECT_TRUE(object_of(a).at("replaced").as_bool());
  EXPECT_FALSE(object_of(a).at("attested").as_bool());
  EXPECT_THAT(std::string(object_of(a).at("details").as_string()), HasSubstr("endorsement key"));
  EXPECT_EQ(audit.back().action, "custos:Hosts.replaceTpm");
}

TEST_F(replaced_tpm_test, may_be_asked_for_again) {
  says("attested", "", "");
  const auto a = replace();
  EXPECT_EQ(bj::value(object_of(a)),
            bj::parse(R"({"host":"h1","replaced":false,"attested":true})"));
  EXPECT_EQ(forgotten(), 0U);
}

TEST_F(replaced_tpm_test, lifts_no_quarantine) {
  says("failed", "host-quarantined", "the host is quarantined");
  EXPECT_FALSE(object_of(replace()).at("attested").as_bool());
  EXPECT_EQ(forgotten(), 0U);
}

TEST_F(replaced_tpm_test, lifts_no_quarantine_of_a_host_that_claims_a_new_tpm) {
  at("n1").objects["hosts/h1"] = R"({"ek_spki_sha256":"aa","quarantined":true})";
  says("failed", "host-binding", "the host id is bound to another endorsement key");
  expect_error(replace(), 403, "UNAUTHORIZED", "host");
  EXPECT_EQ(forgotten(), 0U);
}

TEST_F(replaced_tpm_test, is_no_matter_of_a_node_that_is_away) {
  says("failed", "host-binding", "the host id is bound to another endorsement key");
  at("n3").away = true;
  EXPECT_EQ(replace().status, 200U);
  EXPECT_EQ(at("h1").count("POST"), 2U);
}

TEST_F(replaced_tpm_test, is_asked_of_a_host_that_can_be_reached) {
  at("h1").away = true;
  EXPECT_GE(replace().status, 400U);
  expect_error(send("POST", authority + "/attestation/hosts/gone/replace-tpm"), 404, "NOT_FOUND",
               "host");
  EXPECT_EQ(forgotten(), 0U);
}

TEST_F(key_access_test, an_acceptance_outranks_a_refusal_of_the_same_second_at_another_node) {
  for (const auto& accepting : nodes()) {
    for (const auto& id : nodes())
      at(id).instead["POST /keys/v1/admin/providers/disk/hosts/h1/explain"] =
          test::json_answer(R"({"at": 5, "gets_keys": false, "attestation_failed": true})");
    judged(accepting, 5, true);
    EXPECT_EQ(object_of(ask()).at("gets_keys"), true) << accepting;
  }
}

TEST_F(key_access_test, is_what_the_node_says_that_judged_the_host_last) {
  judged("n1", 10, true);
  judged("n2", 30, false);
  judged("n3", 20, true);
  const auto a = ask();
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_FALSE(object_of(a).at("gets_keys").as_bool());
  EXPECT_EQ(object_of(a).at("message").as_string(), "as n2 says");
}

TEST_F(key_access_test, needs_a_host_that_has_a_token) {
  for (const auto& node : nodes())
    judged(node, 10, true);
  EXPECT_TRUE(object_of(ask()).at("gets_keys").as_bool());
  says("failed", "host-binding", "the host id is bound to another endorsement key");
  const auto refused = object_of(ask());
  EXPECT_FALSE(refused.at("gets_keys").as_bool());
  EXPECT_EQ(refused.at("check").as_string(), "host-binding");
  at("h1").away = true;
  EXPECT_TRUE(object_of(ask()).at("gets_keys").as_bool()) << "as far as the nodes know";
}

TEST_F(key_access_test, an_auditor_may_ask_because_status_advises_it) {
  EXPECT_NE(send("GET", authority + "/kms/providers/disk/hosts/h1", {}, {}, certificates().auditor)
                .status,
            403U);
  EXPECT_FALSE(at("n1").calls.empty());
}

} // namespace custos::coordinator
