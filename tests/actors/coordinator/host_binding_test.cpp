// Hosts that are bound to a TPM before they first come.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator {

namespace {

namespace bj = boost::json;
using testing::HasSubstr;

const std::string web = "/custos/v1/trust-authority-clusters/ta/attestation/hosts/web-1/binding";
const std::string ek = R"({"ek_spki_sha256":")" + std::string(64, 'a') + "\"}";

class host_binding_test : public test::coordinator_fixture {};

} // namespace

TEST_F(host_binding_test, is_written_once_to_the_endorsement_key_alone) {
  const auto bound = send("PUT", web, ek);
  ASSERT_EQ(bound.status, 200U) << bound.body;
  EXPECT_EQ(object_of(bound), (bj::object{{"host", "web-1"}, {"outcome", "bound"}}));
  for (const auto& id : nodes())
    EXPECT_EQ(bj::parse(at(id).objects["hosts/web-1"]),
              (bj::object{{"ek_spki_sha256", std::string(64, 'a')}, {"quarantined", false}}))
        << id;
  EXPECT_EQ(audit.back().action, "custos:Hosts.bind");
}

// What is there may say more: which attestation key, or that the host is quarantined.
TEST_F(host_binding_test, leaves_one_that_is_there) {
  const std::string there = R"({"ek_spki_sha256":"aa","quarantined":true,"ak_name":"000b"})";
  for (const auto& id : nodes())
    at(id).objects["hosts/web-1"] = there;
  const auto again = send("PUT", web, ek);
  ASSERT_EQ(again.status, 200U) << again.body;
  EXPECT_EQ(object_of(again).at("outcome"), "unchanged");
  EXPECT_EQ(at("n1").objects["hosts/web-1"], there);
}

TEST_F(host_binding_test, of_another_tpm_is_refused_and_no_matter_of_privileges) {
  at("n1").instead["PUT /config/v1/hosts/web-1"] = http::problem(
      field_error(errc::forbidden, "/ek_spki_sha256", "host web-1 is bound to another one"));
  const auto refused = send("PUT", web, ek);
  expect_error(refused, 400, "ALREADY_EXISTS", "/ek_spki_sha256");
  EXPECT_THAT(message_of(refused), HasSubstr("bound to another one"));
  EXPECT_EQ(object_of(refused).at("custos_check"), "host-binding");
}

TEST_F(host_binding_test, spares_a_strict_site_the_question_about_an_unknown_tpm) {
  for (const auto& id : nodes())
    at(id).objects["settings/settings"] = R"({"open_enrolment":false,"strict_changes":true})";
  const std::string members = "/custos/v1/clusters/prod/members";
  const auto host = bj::serialize(bj::object{
      {"id", "web-1"}, {"url", "https://web-1"}, {"certificate", certificates().stranger.pem()}});
  EXPECT_THAT(message_of(send("POST", members, host)), HasSubstr("knows no TPM of web-1"));
  EXPECT_FALSE(known->find_member("prod", "web-1"));
  ASSERT_EQ(send("PUT", web, ek).status, 200U);
  const auto added = send("POST", members, host);
  EXPECT_EQ(added.status, 201U) << added.body;
}

TEST_F(host_binding_test, only_by_those_who_manage_hosts_and_only_to_a_digest) {
  EXPECT_EQ(send("PUT", web, ek, {}, certificates().auditor).status, 403U);
  const auto short_one = R"({"ek_spki_sha256":"aa"})";
  for (const auto* bad :
       {"{}", R"({"ek_spki_sha256":"xx"})", R"({"ek_spki_sha256":""})", short_one})
    expect_error(send("PUT", web, bad), 400, "INVALID_ARGUMENT", "/ek_spki_sha256");
  EXPECT_TRUE(at("n1").objects.empty());
}

} // namespace custos::coordinator
