#include "actors/gateway/gateway_actor.hpp"

#include "actors/attestation/verifier/ticket.hpp"
#include "messages/caf_error.hpp"
#include "messages/timed_requests.hpp"

#include <type_traits>
#include <utility>
#include <variant>

namespace custos::gateway {

namespace {

/// This is true if actors with the interface `Api` give such an answer to such a request.
template <class Api, class Request, class Answer>
constexpr bool replies = false;
template <class... Signatures, class Request, class Answer>
constexpr bool replies<caf::typed_actor<Signatures...>, Request, Answer> =
    (std::is_same_v<Signatures, typename caf::replies_to<Request>::template with<Answer>> || ...);

/// Returns the actor whose interface has the request.
template <class Request, class Answer>
const auto& target_of(const service_actors& all, const open_call<Request, Answer>& /*call*/) {
  if constexpr (replies<config_store_api, Request, Answer>)
    return all.config_store;
  else if constexpr (replies<host_records_api, Request, Answer>)
    return all.host_records;
  else
    return all.keys;
}

const verifier_api&
target_of(const service_actors& all,
          const open_call<attestation_key_request, attestation_key_issued>& call) {
  return all.verifiers[attestation::verifier_of(call.request.host, all.verifiers.size())];
}

const verifier_api& target_of(const service_actors& all,
                              const open_call<evidence, attestation_granted>& call) {
  return all.verifiers[attestation::verifier_of(call.request.ticket, all.verifiers.size())];
}

class gateway_actor : public gateway_api::base {
public:
  gateway_actor(caf::actor_config& config, gateway_dependencies given,
                std::shared_ptr<entrance> calls)
      : gateway_api::base(config), listeners_(std::move(given.listening)),
        entrance_(std::move(calls)), fast_paths_(std::move(given.serve)),
        services_(std::move(given.services)), run_elsewhere_(std::move(given.run_elsewhere)),
        check_certificate_(std::move(given.check_certificate)) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "gateway"; }

  gateway_api::behavior_type make_behavior() override {
    return {
        [this](const open_listeners& order) { return to_caf(open(*order.identity)); },
        [this](const begin_serving&) { return to_caf(begin()); },
        [this](const replace_certificate& order) { return to_caf(replace(*order.identity)); },
        [this](const drain&) {
          auto promise = make_response_promise<drained>();
          awaiting_drain_.push_back(promise);
          continue_draining();
          return promise;
        },
        [this](const route_call& message) {
          std::visit([this](auto& call) { this->route(call); }, message.call->what);
        },
        [this](const tick& timer) { requests_.on_tick(timer); },
        [this](const certificate_check_due&) { check_certificate(); },
        [this](const drain_check_due&) { continue_draining(); },
    };
  }

  /// A timer can keep this object alive after the sockets' threads have ended, so it releases
  /// everything here. The permit refers to this actor, which would also be a cycle.
  void on_exit() override {
    entrance_->withdraw();
    entrance_.reset();
    listeners_.close();
    services_ = service_actors();
    awaiting_drain_.clear();
  }

private:
  result<listeners_opened> open(const http::tls_identity& identity) {
    const auto report = [this](const auto& api) { entrance_->report_on(api); };
    CUSTOS_TRY(const auto api_port, listeners_.open(identity, report));
    return listeners_opened{api_port};
  }

  /// The permit comes first, so that the first connection finds it.
  result<serving_begun> begin() {
    if (!listeners_.is_waiting())
      return make_error(errc::internal, "the API's listener is not waiting for its start");
    auto send_here = [self = caf::actor_cast<gateway_api>(this)](admitted_call call) {
      caf::anon_send(self, route_call{std::make_shared<admitted_call>(std::move(call))});
    };
    entrance_->grant({std::move(fast_paths_), std::move(send_here)});
    listeners_.accept();
    delayed_send(this, certificate_check_interval, certificate_check_due{});
    return serving_begun{};
  }

  result<certificate_replaced> replace(const http::tls_identity& identity) {
    CUSTOS_CHECK(listeners_.set_identity(identity));
    return certificate_replaced{};
  }

  void check_certificate() {
    if (!listeners_.is_accepting())
      return;
    run_elsewhere_(check_certificate_);
    delayed_send(this, certificate_check_interval, certificate_check_due{});
  }

  void continue_draining() {
    if (!listeners_.drain(clock().now()))
      return delayed_send(this, drain_check_interval, drain_check_due{});
    for (auto& promise : std::exchange(awaiting_drain_, {}))
      promise.deliver(drained{});
  }

  template <class Request, class Answer>
  void route(open_call<Request, Answer>& call) {
    const auto& target = target_of(services_, call);
    if constexpr (admin_request<Request>)
      call.done = continuing_elsewhere(std::move(call.done));
    requests_.ask<Answer>(target, service_budget, std::move(call.request), std::move(call.done));
  }

  template <class Answer>
  callback<Answer> continuing_elsewhere(callback<Answer> rest) {
    return [this, rest = std::move(rest)](result<Answer> answer) mutable {
      run_elsewhere_([resume = std::move(rest), reply = std::move(answer)]() mutable {
        resume(std::move(reply));
      });
    };
  }

  listeners listeners_;
  std::shared_ptr<entrance> entrance_;
  fast_paths fast_paths_; ///< They move into the permit.
  service_actors services_;
  std::function<void(std::function<void()>)> run_elsewhere_;
  std::function<void()> check_certificate_;
  timed_requests<gateway_api::base> requests_{this};
  std::vector<caf::typed_response_promise<drained>> awaiting_drain_;
};

} // namespace

spawned_gateway spawn_gateway(caf::actor_system& system, gateway_dependencies given) {
  const auto calls = std::make_shared<entrance>(given.limits);
  return {system.spawn<gateway_actor>(std::move(given), calls), calls};
}

} // namespace custos::gateway
