// TPMs of hosts through the coordinator: what is passed on, and what is not.

#include "adapters/jose/jose.hpp"
#include "messages/protocol/host/tpm_documents.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::tpm_tests {

namespace {

namespace bj = boost::json;
using test::json_answer;
using testing::HasSubstr;

const std::string tpms = "/vcenter/trusted-infrastructure/hosts/h1/hardware/tpm";
const std::string key = tpms + "/tpm0/endorsement-keys/rsa-2048";
const std::string unseal_at = "POST /host/v1/tpm/endorsement-keys/rsa-2048/unseal";
const std::string spec = R"({"public_area":"AA==","private_area":"AA==","seed":"AA=="})";

class tpm_routes_test : public test::coordinator_fixture {
protected:
  tpm_routes_test() {
    at("h1").instead["GET /host/v1/tpm"] = json_answer(
        R"({"major_version":2,"minor_version":0,"active":true,"model":"SW","banks":[],"surprise":1,
            "custos_endorsement_keys":["rsa-2048","ecc-p256"]})");
  }
  bj::value get(const std::string& path,
                std::map<std::string, std::string, std::less<>> query = {}) {
    return value_of(send("GET", path, "", std::move(query), certificates().auditor));
  }
};

} // namespace

TEST_F(tpm_routes_test, hosts_are_found_in_every_trusted_cluster) {
  EXPECT_EQ(get(tpms),
            bj::parse(R"([{"tpm":"tpm0","major_version":2,"minor_version":0,"active":true}])"));
  EXPECT_EQ(get(tpms + "/tpm0"),
            bj::parse(R"({"major_version":2,"minor_version":0,"active":true,"model":"SW",
                          "banks":[]})"))
      << "nothing but what the contract has";
  const std::string base = "/vcenter/trusted-infrastructure/hosts/";
  expect_error(send("GET", base + "n1/hardware/tpm"), 404, "NOT_FOUND", "host", "a node");
  expect_error(send("GET", tpms + "/tpm1"), 404, "NOT_FOUND", "tpm");
  ASSERT_TRUE(known->add_cluster({"second", cluster_type::trusted}).ok());
  add("second", "h9");
  expect_error(send("GET", base + "h9/hardware/tpm"), 500, "ERROR", "", "answered with {}");
  add("second", "h1");
  const auto two = send("GET", tpms);
  expect_error(two, 400, "INVALID_ARGUMENT", "host");
  EXPECT_THAT(message_of(two), HasSubstr("prod and second"));
}

TEST_F(tpm_routes_test, filters_are_those_of_the_contract) {
  using query = std::map<std::string, std::string, std::less<>>;
  EXPECT_EQ(get(tpms, {{"major_versions", "1\n2"}, {"active", "true"}}).as_array().size(), 1U);
  EXPECT_EQ(get(tpms, {{"major_versions", "1"}}), bj::array());
  EXPECT_EQ(get(tpms, {{"active", "false"}}), bj::array());
  for (const auto& [name, value] :
       query{{"major_versions", "two"}, {"active", "yes"}, {"minor_version", "0"}})
    expect_error(send("GET", tpms, "", {{name, value}}), 400, "INVALID_ARGUMENT", name);
  const auto keys = tpms + "/tpm0/endorsement-keys";
  EXPECT_EQ(get(keys), bj::parse(R"([{"key":"rsa-2048","type":"RSA_2048"},
                                     {"key":"ecc-p256","type":"ECC_NIST_P_256"}])"));
  EXPECT_EQ(get(keys, {{"types", "ECC_NIST_P_256"}}).as_array().size(), 1U);
  expect_error(send("GET", keys, "", {{"types", "RSA_4096"}}), 400, "INVALID_ARGUMENT", "types");
}

TEST_F(tpm_routes_test, a_host_that_is_away_or_has_no_tpm_is_unavailable) {
  at("h1").away = true;
  expect_error(send("GET", tpms), 503, "SERVICE_UNAVAILABLE", "");
  at("h1").away = false;
  at("h1").instead["GET /host/v1/tpm"] = http::problem(make_error(errc::tpm_failure, "no TPM"));
  const auto none = send("GET", tpms);
  expect_error(none, 503, "SERVICE_UNAVAILABLE", "");
  EXPECT_THAT(message_of(none), HasSubstr("no TPM"));
  at("h1").instead["GET /host/v1/tpm/endorsement-keys/rsa-2048"] =
      http::problem(field_error(errc::not_found, "key", "the TPM has none"));
  expect_error(send("GET", key), 404, "NOT_FOUND", "key");
}

TEST_F(tpm_routes_test, a_secret_travels_encrypted_and_is_kept_nowhere) {
  const std::string secret = "sealed for this state";
  // The host's part: it encrypts to whoever asks.
  at("h1").instead[unseal_at] = json_answer("{}");
  expect_error(send("POST", key, spec, {{"action", "unseal"}}), 500, "ERROR", "");
  const auto asked = host::read_unseal_request(at("h1").calls.back().body, "rsa-2048");
  ASSERT_TRUE(asked.ok()) << asked.failure().message;
  EXPECT_EQ(asked->what.public_area, bytes{0});
  const auto stale = jose::encrypt_ecdh_es_a256kw(asked->recipient, {}, as_bytes(secret));
  at("h1").instead[unseal_at] = json_answer(bj::serialize(bj::object{{"jwe", stale.value()}}));
  expect_error(send("POST", key, spec, {{"action", "unseal"}}), 500, "ERROR", "",
               "each call has a key of its own");
  EXPECT_EQ(audit.back().action, "ti.hosts.hardware.tpm:EndorsementKeys.unseal");
  EXPECT_EQ(audit.back().object, "h1/rsa-2048");
  EXPECT_EQ(send("GET", "/cis/tasks").body.find("unseal"), std::string::npos);
}

TEST_F(tpm_routes_test, only_administrators_unseal_and_only_what_reads) {
  EXPECT_EQ(send("POST", key, spec, {{"action", "unseal"}}, certificates().auditor).status, 403U);
  expect_error(send("POST", key, spec), 400, "INVALID_ARGUMENT", "action");
  expect_error(send("POST", key, "{}", {{"action", "unseal"}}), 400, "INVALID_ARGUMENT",
               "/public_area");
  EXPECT_TRUE(at("h1").calls.empty());
  auto refused = make_error(errc::forbidden, "the PCRs have other values");
  refused.check = "pcr-policy";
  at("h1").instead[unseal_at] = http::problem(refused);
  const auto other = send("POST", key, spec, {{"action", "unseal"}});
  expect_error(other, 403, "UNAUTHORIZED", "");
  EXPECT_EQ(object_of(other).at("custos_check"), "pcr-policy");
}

} // namespace custos::coordinator::tpm_tests
