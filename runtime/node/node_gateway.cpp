// Connects the gateway actor to the node's other parts, and starts and stops it.

#include "runtime/node/node_parts.hpp"
#include "runtime/program/health_check.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/stop_signal.hpp"
#include "runtime/server/ops_server.hpp"

#include <functional>
#include <memory>

namespace custos::runtime {

gateway::fast_paths node_process::fast_paths() {
  gateway::fast_paths out;
  const auto appraise = [this](const auto& e) { return appraisals->appraise(e); };
  out.new_challenge = [this] { return appraisals->make_challenge(); };
  out.is_bound = [this](const host_id& host) { return config->load()->hosts.contains(host); };
  out.appraise = appraise;
  out.appraise_by_digest = appraise;
  out.renew = appraise;
  out.generate = std::bind_front(&keyprovider::key_fast_path::generate, fast_path.get());
  out.decrypt = std::bind_front(&keyprovider::key_fast_path::decrypt, fast_path.get());
  out.log_in = [this](const issue_login_token& request,
                      gateway::callback<login_token_issued> done) {
    const auto ring = token_keys->of(config->load()).ring;
    fast_path->log_in(request, ring->signer_at(now()), std::move(done));
  };
  out.make_token_key = std::bind_front(&node_process::make_token_key, this);
  return out;
}

readiness node_process::current_readiness() const {
  const auto snapshot = config->load();
  readiness state;
  const auto out = cluster->out_of_service();
  state.ready = serves();
  state.details = {{"node", store->identity().name},
                   {"cluster_id", store->keys()->cluster_id},
                   {"node_key", text_of(store->key_choice())},
                   {"configuration_revision", std::to_string(snapshot->revision)},
                   {"configuration_fingerprint", snapshot->fingerprint},
                   {"cluster", out                       ? out->message
                               : cluster->is_behind()    ? "behind the other nodes"
                               : cluster->leader_known() ? "ok"
                                                         : "no leader is known"},
                   {"audit", audit_gauges->writable ? "ok" : "cannot be written"}};
  return state;
}

gateway::listener_plan node_process::listeners_at(const host_port& where) {
  gateway::listener_plan out;
  out.bind_api = [this, where](const http::tls_identity& identity) {
    auto o = gateway::api_listener_options();
    o.address = where.host;
    o.port = where.port;
    o.tls = identity;
    o.trusted_proxies = options.trusted_proxies;
    auto handle = with_health_check([this] { return serves(); },
                                    [this](http::request&& r, const http::responder& respond) {
                                      api->handle(std::move(r), respond);
                                    });
    return http::server::listen(pool, std::move(o), era->around(std::move(handle)));
  };
  out.start_operations = [this](const http::tls_identity& identity) {
    const auto check_client = [this](const auto& peer) { return api->check_scraper(peer); };
    return start_ops_server(
        pool, options.common, identity, measured, [this] { return current_readiness(); },
        check_client, identity.certificate_chain_pem);
  };
  out.api_drain_time = api_drain_time();
  out.operations_drain_time = operations_drain_time;
  return out;
}

namespace {

/// Blocks until the gateway has answered. The process has its own limit on the time of a stop.
template <class Answer, class Request>
result<Answer> await_gateway(const gateway_api& actor, Request request) {
  result<Answer> out = Answer();
  caf::scoped_actor self(actor.home_system());
  self->request(actor, caf::infinite, std::move(request))
      .receive([&out](const Answer& answer) { out = answer; },
               [&out](const caf::error& e) { out = from_caf(e); });
  return out;
}

} // namespace

result<std::uint16_t> node_process::open_gateway(const host_port& where) {
  gateway::gateway_dependencies given;
  given.listening = listeners_at(where);
  given.limits = {options.attestations_in_flight, options.key_requests_in_flight,
                  options.admin_requests_in_flight};
  given.serve = fast_paths();
  given.services = {cluster->config_store(), host_records, keys, verifiers};
  given.run_elsewhere = std::bind_front(&bridge::run, calls.get());
  given.check_certificate = std::bind_front(&node_cluster::resume_upkeep, cluster.get());
  front = gateway::spawn_gateway(system, std::move(given));
  // Without its gateway the node would run on and serve nobody, so the service manager restarts it.
  front.actor->attach_functor([this](const caf::error& why) {
    if (why == caf::exit_reason::user_shutdown)
      return;
    log_error("node.gateway_failed", {{"detail", caf::to_string(why)}});
    exit_code = exit_internal;
    request_stop();
  });
  api = std::make_unique<gateway::node_api>(ports());
  add_metrics();
  open_listeners order{std::make_shared<http::tls_identity>(tls_of(served_identity()))};
  CUSTOS_TRY(const auto opened, await_gateway<listeners_opened>(front.actor, std::move(order)));
  return opened.api_port;
}

result<void> node_process::let_callers_in() const {
  CUSTOS_CHECK(await_gateway<serving_begun>(front.actor, begin_serving{}));
  return {};
}

async<certificate_replaced> node_process::serve_certificate(const cluster::node_identity& to) {
  const replace_certificate order{std::make_shared<http::tls_identity>(tls_of(to))};
  return called_back<result<certificate_replaced>>([this, order](auto done) {
    calls->ask<certificate_replaced>(front.actor, gateway::service_budget, order, std::move(done));
  });
}

void node_process::drain_gateway() const {
  if (!front.actor)
    return;
  if (const auto ended = await_gateway<drained>(front.actor, custos::drain{}); !ended)
    log_error("node.gateway_failed", {{"detail", ended.failure().message}});
}

void node_process::end_gateway() {
  if (!front.actor)
    return;
  caf::scoped_actor self(system);
  caf::anon_send_exit(front.actor, caf::exit_reason::user_shutdown);
  self->wait_for(front.actor);
}

} // namespace custos::runtime
