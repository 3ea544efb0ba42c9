// The life of the gateway: its start, its certificates, the permit, and its stop.

#include "tests/actors/gateway/fixture.hpp"

namespace custos::gateway::listener_tests {

using namespace std::chrono_literals;

class gateway_test : public gateway_fixture {
protected:
  result<certificate_replaced> replace(std::string certificate) {
    return ask<certificate_replaced>(front.actor,
                                     replace_certificate{identity(std::move(certificate))});
  }
  answer<drained> begin_to_drain() {
    auto slot = post<drained>(front.actor, drain{});
    run();
    return slot;
  }
};

TEST_F(gateway_test, binds_its_port_but_accepts_nobody_until_it_begins) {
  const auto opened = open();
  ASSERT_TRUE(opened);
  EXPECT_EQ(opened->api_port, 8443);
  EXPECT_EQ(api.certificate, "first");
  EXPECT_EQ(operations.certificate, "first");
  EXPECT_FALSE(api.accepts);
  ASSERT_TRUE(begin());
  EXPECT_TRUE(api.accepts);
}

TEST_F(gateway_test, grants_the_permit_just_before_it_accepts) {
  ASSERT_TRUE(open());
  EXPECT_FALSE(front.calls->is_open());
  EXPECT_TRUE(has_failed(call<challenge>(make_challenge{}), errc::unavailable));
  answer<challenge> first;
  api.on_start = [&] { first = call<challenge>(make_challenge{}); };
  ASSERT_TRUE(begin());
  EXPECT_TRUE(has_succeeded(first));
}

TEST_F(gateway_test, has_counters_for_the_first_scrape) {
  api.connections = 7;
  std::uint64_t seen = 0;
  auto given = dependencies();
  given.listening.start_operations = [&](const http::tls_identity& id) {
    seen = front.calls->api_counters().connections;
    return listener_double::open(operations, id);
  };
  spawn(std::move(given));
  ASSERT_TRUE(open());
  EXPECT_EQ(seen, 7U);
}

TEST_F(gateway_test, reports_why_the_api_cannot_listen) {
  api.failure = field_error(errc::io_failure, "--listen", "the port is taken");
  const auto opened = open();
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.failure().code, errc::io_failure);
  EXPECT_EQ(opened.failure().field, "--listen");
  EXPECT_FALSE(operations.is_open);
  EXPECT_FALSE(begin());
  EXPECT_FALSE(front.calls->is_open());
  EXPECT_TRUE(has_succeeded(begin_to_drain()));
}

TEST_F(gateway_test, closes_the_api_if_the_operators_listener_fails) {
  operations.failure = make_error(errc::io_failure, "the port is taken");
  EXPECT_FALSE(open());
  EXPECT_FALSE(api.is_open);
  EXPECT_FALSE(begin());
}

TEST_F(gateway_test, opens_and_begins_only_once) {
  serve();
  EXPECT_FALSE(open());
  EXPECT_FALSE(begin());
  EXPECT_TRUE(api.is_open);
  EXPECT_TRUE(has_succeeded(call<challenge>(make_challenge{})));
}

TEST_F(gateway_test, works_without_the_operators_listener) {
  auto given = dependencies();
  given.listening.start_operations = [](const auto&) { return std::unique_ptr<http::server>(); };
  spawn(std::move(given));
  serve();
  EXPECT_TRUE(replace("second"));
  EXPECT_TRUE(has_succeeded(begin_to_drain()));
}

TEST_F(gateway_test, gives_both_listeners_a_new_certificate_even_before_it_begins) {
  ASSERT_TRUE(open());
  EXPECT_TRUE(replace("second"));
  EXPECT_EQ(api.certificate, "second");
  EXPECT_EQ(operations.certificate, "second");
}

TEST_F(gateway_test, reports_a_certificate_that_one_listener_cannot_use) {
  serve();
  api.failure = make_error(errc::invalid_argument, "the key does not match");
  const auto replaced = replace("second");
  ASSERT_FALSE(replaced);
  EXPECT_EQ(replaced.failure().message, "the key does not match");
  EXPECT_EQ(api.certificate, "first");
  EXPECT_EQ(operations.certificate, "second");
}

TEST_F(gateway_test, has_the_certificate_checked_regularly_until_it_drains) {
  serve();
  for (int round = 0; round < 2; ++round) {
    advance(certificate_check_interval - 1ms);
    settle();
    EXPECT_EQ(certificate_checks, round);
    advance(1ms);
    settle();
    EXPECT_EQ(certificate_checks, round + 1);
  }
  begin_to_drain();
  advance(certificate_check_interval);
  settle();
  EXPECT_EQ(certificate_checks, 2);
}

TEST_F(gateway_test, drains_the_api_before_the_operators_listener) {
  serve();
  api.connections = operations.connections = 1;
  const auto ended = begin_to_drain();
  EXPECT_TRUE(api.drains);
  EXPECT_FALSE(operations.drains);
  api.connections = 0;
  advance(drain_check_interval);
  EXPECT_TRUE(operations.drains);
  EXPECT_FALSE(ended->has_value());
  operations.connections = 0;
  advance(drain_check_interval);
  EXPECT_TRUE(has_succeeded(ended));
}

TEST_F(gateway_test, stops_waiting_for_connections_at_each_deadline) {
  serve();
  api.connections = operations.connections = 1;
  const auto ended = begin_to_drain();
  advance(api_drain_time - drain_check_interval);
  EXPECT_FALSE(operations.drains);
  advance(drain_check_interval);
  EXPECT_TRUE(operations.drains);
  advance(operations_drain_time - drain_check_interval);
  EXPECT_FALSE(ended->has_value());
  advance(drain_check_interval);
  EXPECT_TRUE(has_succeeded(ended));
}

TEST_F(gateway_test, serves_calls_while_it_drains_and_afterwards) {
  serve();
  api.connections = 1;
  const auto before = call<key_released>(generate_key{});
  const auto ended = begin_to_drain();
  reply_with(key_released{});
  EXPECT_TRUE(has_succeeded(before));
  EXPECT_TRUE(has_succeeded(call<challenge>(make_challenge{})));
  advance(api_drain_time);
  ASSERT_TRUE(has_succeeded(ended));
  const auto late = call<key_released>(generate_key{});
  reply_with(key_released{});
  EXPECT_TRUE(has_succeeded(late));
}

TEST_F(gateway_test, does_not_begin_after_a_drain) {
  ASSERT_TRUE(open());
  EXPECT_TRUE(has_succeeded(begin_to_drain()));
  EXPECT_FALSE(begin());
  EXPECT_FALSE(api.accepts);
}

TEST_F(gateway_test, withdraws_the_permit_and_closes_its_listeners_when_it_ends) {
  serve();
  serves_inline = true;
  end_gateway();
  EXPECT_FALSE(api.is_open);
  EXPECT_FALSE(operations.is_open);
  EXPECT_TRUE(has_failed(call<key_released>(generate_key{}), errc::unavailable));
  EXPECT_TRUE(awaiting_audit.empty());
  EXPECT_EQ(front.calls->api_counters().connections, 0U);
}

TEST_F(gateway_test, releases_the_calls_in_flight_when_it_ends) {
  serve();
  const auto waiting = call<key_released>(generate_key{});
  run();
  end_gateway();
  EXPECT_FALSE(waiting->has_value());
  EXPECT_EQ(waiting.use_count(), 1) << "its callback still exists";
  EXPECT_EQ(front.calls->limits().key_requests.in_flight(), 0U);
}

} // namespace custos::gateway::listener_tests
