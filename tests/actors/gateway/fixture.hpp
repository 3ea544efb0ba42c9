#pragma once
// A gateway actor between doubles of its listeners, its fast paths and the actors behind it.

#include "actors/gateway/gateway_actor.hpp"
#include "tests/actors/deterministic.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace custos::gateway {

struct listener_state {
  std::optional<error> failure; ///< If set, the listener cannot be opened or given a certificate.
  bool is_open = false;
  bool accepts = false;
  bool drains = false;
  std::string certificate;
  std::uint64_t connections = 0;
  std::function<void()> on_start = [] {};
};

class listener_double : public http::server {
public:
  explicit listener_double(listener_state& state) : state_(state) { state_.is_open = true; }
  ~listener_double() override { state_.is_open = false; }

  static result<std::unique_ptr<http::server>> open(listener_state& state,
                                                    const http::tls_identity& identity) {
    if (state.failure)
      return *state.failure;
    state.certificate = identity.certificate_chain_pem;
    return std::unique_ptr<http::server>(std::make_unique<listener_double>(state));
  }

  void start() override {
    state_.accepts = true;
    state_.on_start();
  }
  [[nodiscard]] std::uint16_t port() const override { return 8443; }
  [[nodiscard]] http::server_counters counters() const override {
    return {.connections = state_.connections};
  }
  result<void> set_identity(const http::tls_identity& identity) override {
    if (state_.failure)
      return *state_.failure;
    state_.certificate = identity.certificate_chain_pem;
    return {};
  }
  void drain(std::chrono::milliseconds deadline) override {
    EXPECT_EQ(deadline.count(), 0) << "the gateway actor must not block";
    state_.drains = true;
  }

private:
  listener_state& state_;
};

/// A request that has reached a service, and waits there until the test answers it.
struct arrival {
  std::string service;
  caf::actor at;
  caf::response_promise promise;

  /// Has the service answer, because a promise may be kept only in its actor's context.
  template <class Reply>
  void answer_with(Reply reply) const {
    const auto deliver = [kept = promise, reply](caf::event_based_actor*) mutable {
      kept.deliver(std::move(reply));
    };
    using work = std::function<void(caf::event_based_actor*)>;
    caf::anon_send(at, deferred_call{std::make_shared<work>(deliver)});
  }
};

class gateway_fixture : public test::deterministic {
protected:
  static constexpr std::chrono::milliseconds api_drain_time{5000};
  static constexpr std::chrono::milliseconds operations_drain_time{500};
  static constexpr std::size_t verifier_count = 3;

  static std::shared_ptr<const http::tls_identity> identity(std::string certificate) {
    auto out = std::make_shared<http::tls_identity>();
    out->certificate_chain_pem = std::move(certificate);
    return out;
  }

  template <class Api>
  Api service(const std::string& name) {
    const auto keep = [this](caf::event_based_actor* self,
                             const std::string& own_name) -> caf::behavior {
      self->set_default_handler(
          [this, self, own_name](caf::scheduled_actor*,
                                 caf::message_view&) -> caf::result<caf::message> {
            arrived.push_back(
                {own_name, caf::actor_cast<caf::actor>(self), self->make_response_promise()});
            return caf::delegated<caf::message>();
          });
      return {[self](const deferred_call& work) { (*work.run)(self); }};
    };
    return caf::actor_cast<Api>(own(system.spawn(keep, name)));
  }

  fast_paths fast_path_doubles() {
    const auto appraise = [this](const auto&) -> std::optional<result<attestation_granted>> {
      if (!serves_inline)
        return std::nullopt;
      attestation_granted granted;
      granted.token = "inline";
      return granted;
    };
    const auto release = [this](const auto&, const callback<key_released>& done) {
      if (serves_inline)
        awaiting_audit.push_back(done);
      return serves_inline;
    };
    fast_paths out;
    out.new_challenge = [] { return challenge(); };
    out.is_bound = [](const host_id& host) { return host == "bound"; };
    out.appraise = appraise;
    out.appraise_by_digest = appraise;
    out.renew = appraise;
    out.generate = release;
    out.decrypt = release;
    out.log_in = [](const auto&, const auto& done) { done(login_token_issued()); };
    out.make_token_key = [](const auto&, const auto& done) { done(config_document()); };
    return out;
  }

  gateway_dependencies dependencies() {
    gateway_dependencies given;
    given.listening.bind_api = [this](const auto& id) { return listener_double::open(api, id); };
    given.listening.start_operations = [this](const auto& id) {
      return listener_double::open(operations, id);
    };
    given.listening.api_drain_time = api_drain_time;
    given.listening.operations_drain_time = operations_drain_time;
    given.limits = {1, 1, 1};
    given.serve = fast_path_doubles();
    given.services.config_store = service<config_store_api>("config store");
    given.services.host_records = service<host_records_api>("host records");
    given.services.keys = service<key_provider_api>("key provider");
    for (std::size_t i = 0; i < verifier_count; ++i)
      given.services.verifiers.push_back(service<verifier_api>("verifier " + std::to_string(i)));
    given.run_elsewhere = [this](std::function<void()> work) {
      elsewhere.push_back(std::move(work));
    };
    given.check_certificate = [this] { ++certificate_checks; };
    return given;
  }

  void spawn(gateway_dependencies given) {
    front = spawn_gateway(system, std::move(given));
    own(front.actor);
    ports = front.calls->ports();
  }
  result<listeners_opened> open() {
    if (!front.actor)
      spawn(dependencies());
    return ask<listeners_opened>(front.actor, open_listeners{identity("first")});
  }
  result<serving_begun> begin() { return ask<serving_begun>(front.actor, begin_serving{}); }
  void serve() {
    ASSERT_TRUE(open());
    ASSERT_TRUE(begin());
  }
  void end_gateway() {
    caf::anon_send_exit(front.actor, caf::exit_reason::user_shutdown);
    run();
  }

  /// Calls a port as a route does. No actor runs before run() or settle().
  template <class Answer, class Request>
  answer<Answer> call(Request request) {
    auto slot = std::make_shared<std::optional<result<Answer>>>();
    std::get<port<Request, Answer>>(ports)(std::move(request), [slot](result<Answer> r) {
      EXPECT_FALSE(slot->has_value()) << "it was answered twice";
      slot->emplace(std::move(r));
    });
    return slot;
  }
  /// Runs the actors, and then the work that the gateway has passed on.
  void settle() {
    run();
    for (const auto& work : std::exchange(elsewhere, {}))
      work();
  }
  /// Answers the newest request that a service has.
  template <class Reply>
  void reply_with(Reply reply) {
    run();
    ASSERT_FALSE(arrived.empty());
    arrived.back().answer_with(std::move(reply));
    settle();
  }

  template <class Answer>
  static bool has_succeeded(const answer<Answer>& slot) {
    return slot->has_value() && (*slot)->ok();
  }
  template <class Answer>
  static bool has_failed(const answer<Answer>& slot, errc code) {
    return slot->has_value() && !(*slot)->ok() && (*slot)->failure().code == code;
  }
  static evidence evidence_of(std::string host, std::string ticket = "ticket") {
    evidence out;
    out.host = std::move(host);
    out.ticket = std::move(ticket);
    return out;
  }

  spawned_gateway front;
  service_ports ports;
  listener_state api;
  listener_state operations;
  bool serves_inline = false;
  std::vector<callback<key_released>> awaiting_audit; ///< The fast path has not answered these yet.
  std::vector<arrival> arrived;
  std::vector<std::function<void()>> elsewhere;
  int certificate_checks = 0;
};

} // namespace custos::gateway
