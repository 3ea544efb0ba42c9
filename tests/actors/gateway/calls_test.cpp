// Which actor or fast path serves a call, under which limit, and for how long.

#include "actors/attestation/verifier/ticket.hpp"
#include "tests/actors/gateway/fixture.hpp"

#include <typeinfo>

namespace custos::gateway::call_tests {

using namespace std::chrono_literals;

class gateway_call_test : public gateway_fixture {
protected:
  void SetUp() override { serve(); }
  call_limits& limits() { return front.calls->limits(); }

  /// Checks the whole way of a request: it takes the only place of `limit`, a second one is refused
  /// at once, the first reaches `target`, and the answer frees the place.
  template <class Answer, class Request>
  void expect_route(const Request& request, const std::string& target, const admission& limit) {
    SCOPED_TRACE(typeid(Request).name());
    arrived.clear();
    const auto refused_before = limit.refused();
    const auto first = call<Answer>(request);
    EXPECT_TRUE(has_failed(call<Answer>(request), errc::overloaded));
    EXPECT_EQ(limit.refused(), refused_before + 1);
    run();
    ASSERT_EQ(arrived.size(), 1U);
    EXPECT_EQ(arrived[0].service, target);
    reply_with(Answer());
    EXPECT_TRUE(has_succeeded(first));
    EXPECT_EQ(limit.in_flight(), 0U);
  }
  static std::string verifier_for(const std::string& text) {
    return "verifier " + std::to_string(attestation::verifier_of(text, verifier_count));
  }
};

TEST_F(gateway_call_test, of_a_host_for_a_key_goes_to_the_key_provider) {
  const auto& limit = limits().key_requests;
  expect_route<key_released>(generate_key{}, "key provider", limit);
  expect_route<key_released>(decrypt_key{}, "key provider", limit);
  expect_route<key_encrypted>(encrypt_key{}, "key provider", limit);
  expect_route<keys_rewrapped>(rewrap_keys{}, "key provider", limit);
  expect_route<std::vector<provider_status>>(list_providers{}, "key provider", limit);
}

TEST_F(gateway_call_test, of_an_administrator_goes_to_the_actor_that_has_the_request) {
  const auto& limit = limits().admin_requests;
  expect_route<config_applied>(config_command{}, "config store", limit);
  expect_route<config_document>(get_config_object{}, "config store", limit);
  expect_route<config_documents>(list_config_objects{}, "config store", limit);
  expect_route<config_status>(get_config_status{}, "config store", limit);
  expect_route<config_status>(await_configuration{}, "config store", limit);
  expect_route<json_document>(explain_host{}, "host records", limit);
  expect_route<json_document>(simulate_changes{}, "host records", limit);
  expect_route<json_document>(list_past_boots{}, "host records", limit);
  expect_route<json_document>(forget_host{}, "host records", limit);
  expect_route<refused_boot>(get_refused_boot{}, "host records", limit);
  expect_route<client_certificate_made>(make_client_certificate{}, "key provider", limit);
  expect_route<kmip::key_created>(create_primary_key{}, "key provider", limit);
  expect_route<std::vector<peer_certificate>>(get_peer_certificates{}, "key provider", limit);
  expect_route<provider_status_report>(get_provider_status{}, "key provider", limit);
}

TEST_F(gateway_call_test, for_attestation_goes_to_the_verifier_of_its_ticket_or_host) {
  for (const std::string text : {"a", "b", "c", "d", "e", "f"}) {
    expect_route<attestation_granted>(evidence_of("bound", text), verifier_for(text),
                                      limits().attestations);
    expect_route<attestation_granted>(evidence_of("new", text), verifier_for(text),
                                      limits().first_attestations);
    attestation_key_request enrolment;
    enrolment.host = text;
    expect_route<attestation_key_issued>(enrolment, verifier_for(text), limits().attestation_keys);
  }
}

TEST_F(gateway_call_test, on_a_fast_path_needs_no_message) {
  serves_inline = true;
  EXPECT_TRUE(has_succeeded(call<challenge>(make_challenge{})));
  EXPECT_TRUE(has_succeeded(call<attestation_granted>(evidence_of("bound"))));
  EXPECT_TRUE(has_succeeded(call<attestation_granted>(evidence_by_digest{})));
  EXPECT_TRUE(has_succeeded(call<attestation_granted>(renewal{})));
  EXPECT_TRUE(has_succeeded(call<login_token_issued>(issue_login_token{})));
  EXPECT_TRUE(has_succeeded(call<config_document>(token_key_request{})));
  EXPECT_FALSE(step());
}

TEST_F(gateway_call_test, of_a_new_host_is_never_judged_inline) {
  serves_inline = true;
  expect_route<attestation_granted>(evidence_of("new"), verifier_for("ticket"),
                                    limits().first_attestations);
}

TEST_F(gateway_call_test, with_short_evidence_that_is_unknown_names_what_is_missing) {
  const auto by_digest = call<attestation_granted>(evidence_by_digest{});
  ASSERT_TRUE(has_failed(by_digest, errc::not_found));
  EXPECT_EQ((*by_digest)->failure().field, "/event_log_sha256");
  const auto renewed = call<attestation_granted>(renewal{});
  ASSERT_TRUE(has_failed(renewed, errc::not_found));
  EXPECT_EQ((*renewed)->failure().field, "/ak_certificate_sha256");
  EXPECT_FALSE(step());
}

TEST_F(gateway_call_test, on_the_key_fast_path_keeps_its_place_until_it_is_on_record) {
  serves_inline = true;
  const auto first = call<key_released>(generate_key{});
  EXPECT_TRUE(has_failed(call<key_released>(decrypt_key{}), errc::overloaded));
  EXPECT_TRUE(has_failed(call<key_encrypted>(encrypt_key{}), errc::overloaded));
  EXPECT_TRUE(has_failed(call<login_token_issued>(issue_login_token{}), errc::overloaded));
  ASSERT_EQ(awaiting_audit.size(), 1U);
  awaiting_audit[0](key_released{});
  EXPECT_TRUE(has_succeeded(first));
  EXPECT_EQ(limits().key_requests.in_flight(), 0U);
  EXPECT_FALSE(step());
}

TEST_F(gateway_call_test, for_a_renewal_shares_the_limit_of_bound_hosts_only) {
  call<attestation_granted>(evidence_of("new"));
  EXPECT_TRUE(has_failed(call<attestation_granted>(renewal{}), errc::not_found));
  call<attestation_granted>(evidence_of("bound"));
  EXPECT_TRUE(has_failed(call<attestation_granted>(renewal{}), errc::overloaded));
  EXPECT_TRUE(has_failed(call<attestation_granted>(evidence_by_digest{}), errc::overloaded));
  run();
}

TEST_F(gateway_call_test, frees_its_place_before_the_caller_has_the_answer) {
  std::optional<std::size_t> in_flight;
  std::get<port<encrypt_key, key_encrypted>>(ports)(
      encrypt_key{}, [&](const auto&) { in_flight = limits().key_requests.in_flight(); });
  reply_with(key_encrypted{});
  EXPECT_EQ(in_flight, std::optional<std::size_t>(0));
}

TEST_F(gateway_call_test, gets_the_refusal_of_its_service_unchanged) {
  const auto asked = call<key_released>(decrypt_key{});
  reply_with(to_caf(field_error(errc::forbidden, "/provider", "not for this host")));
  ASSERT_TRUE(has_failed(asked, errc::forbidden));
  EXPECT_EQ((*asked)->failure().field, "/provider");
}

TEST_F(gateway_call_test, times_out_at_its_own_deadline_and_ignores_a_late_answer) {
  const auto first = call<key_released>(generate_key{});
  advance(1s);
  const auto second = call<attestation_granted>(evidence_of("new"));
  advance(service_budget - 1s - 1ms);
  EXPECT_FALSE(first->has_value());
  advance(1ms);
  EXPECT_TRUE(has_failed(first, errc::timeout));
  EXPECT_EQ(limits().key_requests.in_flight(), 0U);
  EXPECT_FALSE(second->has_value());
  advance(1s);
  EXPECT_TRUE(has_failed(second, errc::timeout));
  reply_with(attestation_granted{});
  EXPECT_TRUE(has_failed(second, errc::timeout));
}

TEST_F(gateway_call_test, continues_outside_the_gateway_only_for_an_administrator) {
  const auto of_admin = call<config_status>(get_config_status{});
  const auto of_host = call<key_released>(generate_key{});
  run();
  ASSERT_EQ(arrived.size(), 2U);
  for (const auto& one : arrived)
    one.answer_with(to_caf(make_error(errc::unavailable, "not now")));
  run();
  EXPECT_TRUE(of_host->has_value());
  EXPECT_FALSE(of_admin->has_value());
  settle();
  EXPECT_TRUE(of_admin->has_value());
}

} // namespace custos::gateway::call_tests
