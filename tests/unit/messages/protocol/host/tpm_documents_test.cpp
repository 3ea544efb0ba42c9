#include "messages/protocol/host/tpm_documents.hpp"

#include "adapters/jose/jose.hpp"
#include "tests/unit/adapters/eventlog/recorded_logs.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::host {
namespace {

namespace bj = boost::json;

const std::string recorded = "attestation/eventlogs/rhel8-uefi";

std::string hex_of(const bj::value& base64) {
  return crypto::hex(crypto::from_base64(std::string_view(base64.as_string())).value());
}

TEST(tpm_documents, banks_of_the_contract_with_decimal_pcrs) {
  tpm_facts f;
  f.major_version = 2;
  f.active = true;
  f.manufacturer = "IFX";
  f.pcrs = {{0x0004, 0, bytes(20)},
            {0x000B, 10, bytes(32, 1)},
            {0x000B, 2, bytes(32, 2)},
            {0x0012, 0, bytes(32, 3)}};
  f.endorsement_keys = {"rsa-2048"};
  const auto d = tpm_document(f);
  EXPECT_EQ(d.at("major_version"), 2);
  EXPECT_EQ(d.at("manufacturer"), "IFX");
  EXPECT_FALSE(d.contains("model")) << "it did not say";
  const auto& banks = d.at("banks").as_array();
  ASSERT_EQ(banks.size(), 2U) << "the contract has no SHA-1";
  EXPECT_EQ(banks[0].at("algorithm"), "SHA256");
  EXPECT_EQ(banks[0].at("pcrs"), (bj::object{{"2", crypto::base64(bytes(32, 2))},
                                             {"10", crypto::base64(bytes(32, 1))}}));
  EXPECT_EQ(banks[1].at("algorithm"), "SM3_256");
}

TEST(tpm_documents, a_log_comes_with_the_pcrs_it_gives) {
  const auto log = custos::test::read_data(recorded + ".bin");
  const auto d = event_log_document(log);
  ASSERT_TRUE(d.ok()) << d.failure().message;
  EXPECT_EQ(d->at("type"), "EFI_TCG2_EVENT_LOG_FORMAT_TCG_2");
  EXPECT_EQ(hex_of(d->at("data")), crypto::hex(log));
  EXPECT_EQ(d->at("truncated"), false);
  const auto expected = eventlog::test::pcrs_of_json(recorded + ".pcrs.json").at("sha256");
  const auto& sha256 = d->at("banks").at(0);
  EXPECT_EQ(sha256.at("algorithm"), "SHA256");
  ASSERT_FALSE(expected.empty());
  for (const auto& [pcr, value] : expected)
    EXPECT_EQ(hex_of(sha256.at("pcrs").at(std::to_string(pcr))), value) << pcr;
}

TEST(tpm_documents, a_log_that_ends_inside_an_event_is_truncated) {
  auto log = custos::test::read_data(recorded + ".bin");
  const auto whole = event_log_document(log)->at("banks");
  log.resize(log.size() - 1);
  while (log.back() == 0) // what looks like padding is none
    log.pop_back();
  const auto cut = event_log_document(log);
  ASSERT_TRUE(cut.ok());
  EXPECT_EQ(cut->at("truncated"), true);
  EXPECT_NE(cut->at("banks"), whole);
  EXPECT_FALSE(cut->at("banks").as_array().empty());
}

TEST(tpm_documents, a_log_that_does_not_read_is_shown_all_the_same) {
  const auto junk = event_log_document(bytes(100, 7));
  ASSERT_TRUE(junk.ok());
  EXPECT_TRUE(junk->at("banks").as_array().empty());
  EXPECT_NE(std::string(junk->at("custos_details").as_string()).find("event log"),
            std::string::npos);
  const auto old = custos::test::read_data("attestation/eventlogs/debian-10.bin");
  EXPECT_EQ(event_log_document(old).failure().code, errc::unsupported);
}

TEST(tpm_documents, unseal_requests_arrive_as_they_were_sent) {
  const auto own = crypto::generate_p256().value();
  unseal_duplicate d;
  d.public_area = {1, 2};
  d.private_area = {3};
  d.seed = {4};
  d.pcrs = {5};
  const auto sent = unseal_request_document(d, own);
  const auto got = read_unseal_request(sent, "rsa-2048");
  ASSERT_TRUE(got.ok()) << got.failure().message;
  EXPECT_EQ(got->what.key, "rsa-2048");
  EXPECT_EQ(got->what.public_area, d.public_area);
  EXPECT_EQ(got->what.private_area, d.private_area);
  EXPECT_EQ(got->what.seed, d.seed);
  EXPECT_EQ(got->what.pcrs, d.pcrs);
  EXPECT_TRUE(got->what.pcr_digest.empty());
  EXPECT_TRUE(got->recipient.same_public(own));
  EXPECT_EQ(read_unseal_spec(sent).failure().field, "/custos_recipient") << "none of the contract";
}

TEST(tpm_documents, unseal_specs_that_are_none_name_the_member) {
  const std::string rest = R"("private_area":"AA==","seed":"AA==")";
  const std::pair<std::string, std::string> bad[] = {
      {"{" + rest + "}", "/public_area"},
      {R"({"public_area":"AA",)" + rest + "}", "/public_area"},
      {R"({"public_area":"",)" + rest + "}", "/public_area"},
      {R"({"public_area":1,)" + rest + "}", "/public_area"},
      {R"({"public_area":"AA==","policy_pcr":{},)" + rest + "}", "/policy_pcr/pcrs"},
      {R"({"public_area":"AA==","policy_pcr":{"pcrs":"AA==","x":1},)" + rest + "}",
       "/policy_pcr/x"},
      {R"({"public_area":"AA==","x":1,)" + rest + "}", "/x"}};
  for (const auto& [body, field] : bad) {
    const auto r = read_unseal_spec(body);
    ASSERT_FALSE(r.ok()) << body;
    EXPECT_EQ(r.failure().field, field) << body;
  }
  EXPECT_TRUE(read_unseal_spec(R"({"public_area":"AA==",)" + rest + "}").ok());
}

} // namespace
} // namespace custos::host
