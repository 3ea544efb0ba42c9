// Other releases read the texts here, so they must not change.

#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/coordinator_list.hpp"
#include "messages/protocol/decoded.hpp"
#include "messages/protocol/inventory_lists.hpp"
#include "messages/protocol/key_listing.hpp"
#include "messages/protocol/preview_request.hpp"
#include "messages/protocol/token_requests.hpp"

#include <gtest/gtest.h>

namespace custos::protocol::listings_tests {

namespace {

template <document T>
void expect_round_trip(const std::string& text) {
  EXPECT_EQ(boost::json::serialize(encode(decoded<T>(boost::json::parse(text)).value())), text);
}

} // namespace

TEST(listings, keep_the_members_of_a_cluster_report) {
  const std::string start =
      R"({"cluster_id":"c","cluster_name":"prod","node":"n1","id":1,"role":"leader","leader":"",)"
      R"("term":2,"committed_index":3,"applied_index":3,"revision":0,"fingerprint":"f",)"
      R"("state_hash":"h","version":"1","common_version":13,"problem":"","log":"etcd",)"
      R"("log_moves":1,"log_problem":"","members":[{"node":"n2","id":2,"role":"voter",)"
      R"("address":"a","link":"up","applied_index":3,"lag":0,"revision":0,"version":"",)"
      R"("problem":"",)";
  expect_round_trip<cluster_report>(start + R"("common_version_newest":1}]})");
  expect_round_trip<cluster_report>(
      start + R"("url":"u","common_version_newest":1,"clock_ahead_ms":-4,"heard_ms_ago":0,)"
              R"("certificate_expires":9}],"serving_problem":"p","disk_free_percent":0,)"
              R"("last_backup":5,"data_keys":["ab"]})");
}

TEST(listings, keep_the_members_of_coordinators_and_keys) {
  expect_round_trip<coordinator_list>(
      R"({"coordinators":[{"name":"n","url":"u","active":false,"votes":true,"answers":false}],)"
      R"("log":"embedded","log_problem":""})");
  expect_round_trip<key_details>(
      R"({"entries":[{"id":"1","host":"h","kind":"disk","name":"","device":"","file":"",)"
      R"("owner":"o","owner_id":"","provider":"p","primary_key":"k","current":false,"made":"t",)"
      R"("made_by":"","last_opened":"t","last_opened_by":"h","opened_here":"t","last_seen":"t",)"
      R"("revoked":{"at":"t","by":"b","reason":""},"ciphertext":"c","context":"",)"
      R"("ciphertext_primary_key":"k"}],"total":1,"complete":true,"warnings":[],"id":"1"})");
  expect_round_trip<key_page>(R"({"entries":[{"newer":1}],"total":1,"complete":false,)"
                              R"("warnings":["w"],"kinds":{"disk":1},"revoked":0,"next":"h/1"})");
}

TEST(requests, keep_their_members_and_leave_out_those_that_are_not_set) {
  expect_round_trip<preview_request>(R"({"put":[{"kind":"k","name":"a","object":{}}]})");
  expect_round_trip<preview_request>(R"({"put":[],"erase":[{"kind":"k","name":"a"}]})");
  expect_round_trip<host_token_request>(R"({"url":"u"})");
  expect_round_trip<host_token_request>(
      R"({"url":"u","life_s":60,"uses":1,"host_group":"g","hosts":"h","vouches_for_tpm":true})");
  expect_round_trip<login_token_request>(R"({"name":"n","url":"u","life_s":60,"role":"auditor"})");
  expect_round_trip<token_key_request>(
      R"({"algorithm":"ES256","signs_from":1,"signs_for_s":2,"verifies_for_s":3})");
}

TEST(listings, are_empty_for_an_answer_of_another_form_and_fail_with_their_call) {
  using members = std::vector<inventory_member>;
  EXPECT_EQ(decoded<members>(boost::json::parse(R"([{"id":"a","newer":1}])"))->at(0).id, "a");
  EXPECT_TRUE(decoded<members>(boost::json::value("task"))->empty());
  EXPECT_EQ(decoded<members>(make_error(errc::timeout, "")).failure().code, errc::timeout);
}

} // namespace custos::protocol::listings_tests
