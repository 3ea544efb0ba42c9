#include "actors/gateway/listeners.hpp"

namespace custos::gateway {

namespace {

/// An idle connection takes about 20 KiB (docs/reference/performance.md).
constexpr std::size_t api_connections_max = 16384;
/// When all hosts of a site start at once, each has to wait for the others. A handshake that takes
/// more than three seconds makes room when others need it.
constexpr std::chrono::milliseconds api_handshake_timeout{60000};
/// This can be long, because idle connections make room when others need it.
constexpr std::chrono::minutes api_idle_timeout{5};

} // namespace

http::server_options api_listener_options() {
  http::server_options out;
  out.connections_max = api_connections_max;
  out.handshake_timeout = api_handshake_timeout;
  out.idle_timeout = api_idle_timeout;
  return out;
}

result<std::uint16_t>
listeners::open(const http::tls_identity& identity,
                const std::function<void(const std::shared_ptr<http::server>&)>& on_bound) {
  if (phase_ != phase::unopened)
    return make_error(errc::internal, "the listeners can be opened only once");
  phase_ = phase::ended;
  CUSTOS_TRY(std::shared_ptr<http::server> api, plan_.bind_api(identity));
  on_bound(api);
  CUSTOS_TRY(operations_, plan_.start_operations(identity));
  api_ = std::move(api);
  phase_ = phase::bound;
  return api_->port();
}

void listeners::accept() {
  phase_ = phase::accepting;
  api_->start();
}

result<void> listeners::set_identity(const http::tls_identity& identity) {
  result<void> outcome;
  for (auto* const server : {api_.get(), operations_.get()})
    if (server != nullptr)
      if (auto set = server->set_identity(identity); !set && outcome)
        outcome = std::move(set);
  return outcome;
}

bool listeners::drain(time_point now) {
  if (phase_ < phase::draining_api)
    begin_to_drain(phase::draining_api, api_.get(), now + plan_.api_drain_time);
  if (phase_ == phase::draining_api && has_drained(api_.get(), now))
    begin_to_drain(phase::draining_operations, operations_.get(),
                   now + plan_.operations_drain_time);
  if (phase_ == phase::draining_operations && has_drained(operations_.get(), now))
    phase_ = phase::ended;
  return phase_ == phase::ended;
}

void listeners::close() {
  phase_ = phase::ended;
  api_.reset();
  operations_.reset();
}

void listeners::begin_to_drain(phase next, http::server* server, time_point until) {
  phase_ = next;
  drain_deadline_ = until;
  // The server must not wait here: its connections need the gateway actor to finish their calls.
  if (server != nullptr)
    server->drain(std::chrono::milliseconds(0));
}

bool listeners::has_drained(const http::server* server, time_point now) const {
  return server == nullptr || now >= drain_deadline_ || server->counters().connections == 0;
}

} // namespace custos::gateway
