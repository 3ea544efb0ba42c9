#include "adapters/http/http.hpp"
#include "adapters/json/cause.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/cause_document.hpp"
#include "messages/protocol/contract_error.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos {

namespace {

/// Returns the error that a node of an earlier release would have sent.
error sent_without_cause(errc code, const char* message, const char* check = "") {
  auto e = make_error(code, message);
  e.check = check;
  return http::error_of(http::problem(e));
}

} // namespace

TEST(error_cause, crosses_a_problem_document_whatever_the_words) {
  const auto sent = caused_by(cause::tpm_of_other_host,
                              make_error(errc::not_found, "there is no sense in this"), {"web-1"});
  const auto received = http::error_of(http::problem(sent));
  EXPECT_EQ(received.reason, cause::tpm_of_other_host);
  EXPECT_EQ(facts_of(received).host, "web-1");
}

TEST(error_cause, is_read_from_an_error_of_the_coordinator) {
  http::response answer;
  answer.status = 403;
  answer.body = R"({"messages": [{"id": "com.custos.forbidden", "default_message": "no"}],
                    "custos_cause": {"name": "missing-privilege"}})";
  EXPECT_EQ(protocol::error_of_contract(answer).reason, cause::missing_privilege);
}

TEST(error_cause, stays_in_its_process_if_it_concerns_a_connection) {
  const auto sent =
      caused_by(cause::response_lost, make_error(errc::unavailable, "reading from a"));
  EXPECT_EQ(http::error_of(http::problem(sent)).reason, cause::none);
}

TEST(error_cause, of_a_later_release_is_not_guessed_from_the_words) {
  EXPECT_EQ(received_refusal("gate-host", "it is quarantined", stated_cause{"new"}).reason,
            cause::none);
}

TEST(error_cause, has_the_same_form_in_errors_and_in_documents) {
  for (const auto& stated : {stated_cause{"denied"}, stated_cause{"a", "b", "c"}}) {
    boost::json::object body;
    json::set_cause(body, "cause", stated);
    EXPECT_EQ(body.at("cause").as_object(), protocol::encode(stated));
    EXPECT_TRUE(json::cause_in(body, "cause") == stated);
    json::set_cause(body, "cause", std::nullopt);
    EXPECT_TRUE(body.empty());
  }
}

TEST(error_cause, is_derived_from_the_words_of_an_earlier_release) {
  const auto derived = [](errc code, const char* message, const char* check = "") {
    return sent_without_cause(code, message, check).reason;
  };
  EXPECT_EQ(derived(errc::forbidden, "expected the privilege x"), cause::missing_privilege);
  EXPECT_EQ(derived(errc::not_found, "there is no hosts/quarantined"), cause::no_such_object);
  EXPECT_EQ(derived(errc::unavailable, "there is no link to node a"), cause::none);
  EXPECT_EQ(derived(errc::not_found, "a is accepted already, so there is nothing to approve"),
            cause::boot_already_accepted);
  EXPECT_EQ(derived(errc::invalid_argument, "/url: expected https"), cause::url_refused);
  EXPECT_EQ(derived(errc::invalid_argument, "/custos/owners: unknown"), cause::owners_refused);
  EXPECT_EQ(derived(errc::forbidden, "the host's TPM is denied by \"a\""), cause::denied);
  EXPECT_EQ(derived(errc::forbidden, "the host is quarantined"), cause::quarantined);
  EXPECT_EQ(derived(errc::attestation_failed, "bound to another endorsement key", "host-binding"),
            cause::other_tpm);
}

TEST(error_cause, gets_its_facts_from_the_words_of_an_earlier_release) {
  const auto taken =
      sent_without_cause(errc::forbidden, "the endorsement key is bound to host a.b: if it has");
  EXPECT_EQ(taken.reason, cause::tpm_of_other_host);
  EXPECT_EQ(facts_of(taken).host, "a.b");
  const auto shut_out = sent_without_cause(
      errc::forbidden, "the endorsement key is bound to host a, which is in quarantine");
  EXPECT_EQ(shut_out.reason, cause::tpm_of_quarantined_host);
  EXPECT_EQ(facts_of(shut_out).host, "a");
  const auto withdrawn = sent_without_cause(
      errc::attestation_failed, "the firmware 1 was withdrawn from the image web:1.2. Update it");
  EXPECT_EQ(withdrawn.reason, cause::firmware_withdrawn);
  EXPECT_EQ(facts_of(withdrawn).image, "web:1.2");
}

} // namespace custos
