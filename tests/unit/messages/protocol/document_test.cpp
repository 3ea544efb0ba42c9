// The texts here are what other releases read and what nodes store, so they must not change.

#include "messages/protocol/checked_document.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/host_report.hpp"
#include "messages/protocol/overview.hpp"

#include <gtest/gtest.h>

namespace custos::protocol {
namespace {

namespace bj = boost::json;

template <document T>
std::string decoded_and_encoded(const std::string& text) {
  return bj::serialize(encode(decode<T>(bj::parse(text).as_object())));
}

template <document T>
void expect_unchanged(const std::string& text) {
  EXPECT_EQ(decoded_and_encoded<T>(text), text);
}

result<bj::object> checked_verdict(const std::string& text) {
  const document_limits limits{.text_bytes_max = 8, .elements_max = 1, .time_s_max = 100};
  return checked<host_verdict>(json::parse_object(text).value(), limits);
}

TEST(protocol_document, keeps_the_names_and_the_order_of_all_members) {
  expect_unchanged<host_verdict>(
      R"({"at":1,"accepted":true,"check":"c","message":"m","pcr":0,"event":2,"retryable":true,)"
      R"("authentic":true,"image":"i","image_version":"v","findings":[{"check":"a","message":""}],)"
      R"("notes":[{"check":"b","message":"n"}],"watched_images":[{"image":"w","matches":false}],)"
      R"("change":"k","accepted_boot":"ab","secure_boot":false,"ima_entries":0,)"
      R"("in_initramfs":true})");
  expect_unchanged<host_entry>(
      R"({"host":"h","verdict":{"at":0,"accepted":false},"last_attested":0,"failed_since":0,)"
      R"("first_seen_in_boot":0,"ak_name":"","evidence_kept":false,"quarantined":false,)"
      R"("ek_spki_sha256":"00","bound_ak_name":"","accepted_boots":[{"id":"1","image":"i",)"
      R"("change":"","by":"","since":0}],"node":"n","authority":"a"})");
  expect_unchanged<host_page>(R"({"hosts":[{"newer":1}],"known":1,"details":[]})");
  expect_unchanged<approval>(
      R"({"host":"h","image":"i","change":"","id":"1","attested":false,"details":"d"})");
  expect_unchanged<tpm_replacement>(
      R"({"host":"h","replaced":false,"attested":false,"details":"d"})");
  expect_unchanged<host_renaming>(R"({"host":"h","knows_its_id":false})");
  expect_unchanged<simulated_host>(
      R"({"host":"h","at":1,"before":{"accepted":true,"image":"i","image_version":""},)"
      R"("after":{"accepted":false,"check":"c","message":"","pcr":4,"event":0}})");
  expect_unchanged<simulation>(R"({"hosts":[],"would_fail":0,"without_evidence":0,"details":[]})");
  expect_unchanged<host_report>(
      R"({"host":"h","state":"failed","image":{"name":"","version":""},"token_expires":0,)"
      R"("last_attested":0,"next_attempt":0,"services_revision":0,"services_fingerprint":"",)"
      R"("error":"","check":"","retryable":false,"ak_name":"","notice":"n","pcr":0,"event":0,)"
      R"("boot":{"reset_count":0,"restart_count":0},"boot_check":{"comes_back":"no",)"
      R"("stale_initramfs":false,"problem":"","checked":0},"rewrap":{"files":0,"pending":0,)"
      R"("failed":0,"rewrapped":0,"last_check":0,"last_rewrap":0,"next_check":0,)"
      R"("problems":[{"file":"f","message":""}],"error":""}})");
  expect_unchanged<member_status>(
      R"({"reachable":false,"message":"","status":{"newer":1},"silent_since":1})");
  expect_unchanged<overview>(
      R"({"trust_authority":[{"cluster":"c","leader":"","nodes":[{"node":"n","answers":false,)"
      R"("problem":""}],"last_backup":1,"key_providers":[{"provider":"p","health":"ok",)"
      R"("detail":"","owners":{}}],"open_enrolment":false}],"trusted":[{"cluster":"t","hosts":{},)"
      R"("comes_back":{"no":1}}],"unlisted_hosts":0,"certificates":[{"kind":"k","name":"n",)"
      R"("cluster":"c","ends":1,"renew":""}]})");
}

TEST(protocol_document, leaves_out_only_the_empty_members_that_are_optional) {
  EXPECT_EQ(decoded_and_encoded<host_verdict>("{}"), R"({"at":0,"accepted":false})");
  expect_unchanged<host_verdict>(R"({"at":0,"accepted":false,"image":"i","image_version":""})");
  expect_unchanged<host_entry>(R"({"host":"h","quarantined":false})");
}

TEST(protocol_document, ignores_unknown_members_and_values_of_another_type) {
  EXPECT_EQ(decoded_and_encoded<host_verdict>(
                R"({"newer":1,"at":1.0,"accepted":"yes","check":7,"pcr":-1,"event":4294967296,)"
                R"("ima_entries":9223372036854775808,"notes":{},"findings":[3,{"check":"a"}]})"),
            R"({"at":0,"accepted":false,"findings":[{"check":"a","message":""}]})");
}

TEST(protocol_document, reads_a_single_member) {
  const auto entry = bj::parse(R"({"quarantined":false,"failed_since":"x"})").as_object();
  EXPECT_EQ(member_in<&host_entry::quarantined>(entry), std::optional(false));
  EXPECT_FALSE(member_in<&host_entry::failed_since>(entry));
  EXPECT_FALSE(member_in<&host_entry::node>(entry));
  static_assert(name_of<&host_entry::failed_since> == "failed_since");
}

TEST(protocol_document, is_checked_without_gaining_or_keeping_other_members) {
  EXPECT_EQ(bj::serialize(checked_verdict(R"({"check":"c","newer":1,"pcr":null,"at":5})").value()),
            R"({"at":5,"check":"c"})");
}

TEST(protocol_document, is_refused_by_the_check_with_the_name_of_the_member) {
  for (const auto& [text, field] :
       {std::pair{R"({"at":101})", "/at"}, std::pair{R"({"at":-1})", "/at"},
        std::pair{R"({"pcr":4294967296})", "/pcr"}, std::pair{R"({"accepted":1})", "/accepted"},
        std::pair{R"({"check":"123456789"})", "/check"},
        std::pair{R"({"notes":[{},{}]})", "/notes"},
        std::pair{R"({"notes":[{"check":1}]})", "/notes/0/check"}}) {
    const auto outcome = checked_verdict(text);
    ASSERT_FALSE(outcome.ok()) << text;
    EXPECT_EQ(outcome.failure().field, field);
  }
}

} // namespace
} // namespace custos::protocol
