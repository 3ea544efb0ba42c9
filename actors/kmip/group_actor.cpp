#include "actors/kmip/group_state_actor.hpp"
#include "adapters/octets/octets.hpp"

namespace custos::kmip {

namespace {

constexpr std::chrono::milliseconds connect_timeout_max{3000};
constexpr std::uint64_t probe_tick = 0; ///< other ids are those of questions

} // namespace

std::chrono::milliseconds attempt_timeout(const kmip_group_options& options) {
  return options.servers.size() > 1 ? options.timeout / 2 : options.timeout;
}

group_actor::group_actor(caf::actor_config& cfg, kmip_group_options options,
                         connection_maker connect)
    : group_api::base(cfg), options_(std::move(options)), connect_(std::move(connect)),
      core_(options_.servers.size(), options_.connections_per_server),
      records_(options_.servers.size()) {
  set_default_handler(caf::drop);
  set_down_handler([this](caf::down_msg& down) { replace(down.source); });
}

group_api::behavior_type group_actor::make_behavior() {
  const std::size_t width = std::max<std::size_t>(options_.connections_per_server, 1);
  for (std::size_t i = 0; i < options_.servers.size(); ++i)
    for (std::size_t k = 0; k < width; ++k)
      connections_[{i, k}] = start(i);
  return {
      [this](const get_capabilities& m) { return forward<capabilities>(m); },
      [this](const get_key& m) { return forward<key_material>(m); },
      [this](const encrypt_data& m) { return forward<encrypted_data>(m); },
      [this](const decrypt_data& m) { return forward<decrypted_data>(m); },
      [this](const get_key_state& m) { return forward<key_state>(m); },
      [this](const create_key& m) { return create(m); },
      [this](const get_server_status&) { return status(); },
      [this](const tick& t) {
        if (t.id != probe_tick)
          return hedge(t.id);
        probe_timer_.reset();
        probe();
      },
  };
}

void group_actor::on_exit() {
  for (const auto& c : connections_)
    caf::anon_send_exit(c.second, caf::exit_reason::user_shutdown);
  connections_.clear();
  when_slow_.clear();
  for (auto& e : std::exchange(open_, {}))
    e.second(make_error(errc::cancelled, "the key provider is being shut down"));
}

// ---- connections --------------------------------------------------------------------------------

key_server_api group_actor::start(std::size_t server) {
  auto made = connect_(system(), server);
  monitor(made);
  return made;
}

/// A connection that ended did so by a defect; its server still deserves one.
void group_actor::replace(const caf::actor_addr& gone) {
  for (auto& [where, handle] : connections_)
    if (handle.address() == gone)
      handle = start(where.first);
}

void group_actor::cancel(const running_attempt& attempt) {
  const auto found = connections_.find({attempt.target.server, attempt.target.connection});
  if (found != connections_.end())
    send(found->second, cancel_request{attempt.request.request_id().integer_value()});
}

void group_actor::hedge(std::uint64_t id) {
  // It may take itself off the list by what it does.
  if (const auto slow = when_slow_.extract(id))
    slow.mapped()();
}

error group_actor::no_server_available() const {
  return make_error(errc::unavailable, "no key server of provider " + options_.provider +
                                           " can be reached at present");
}

// ---- servers left alone -------------------------------------------------------------------------

void group_actor::settled(const running_attempt& a, verdict v) {
  core_.finished(a.target, v, now());
  arm_probe();
}

void group_actor::arm_probe() {
  const auto at = core_.probe_at();
  if (!at || (probe_timer_ && *probe_timer_ <= *at))
    return;
  probe_timer_ = at;
  delayed_send(this, std::max(*at - now(), time_point::duration::zero()), tick{probe_tick});
}

/// Finds out in the background, so that no caller pays for a server that is still away.
void group_actor::probe() {
  while (const auto t = core_.choose_probe(now())) {
    auto asked = this->request(connections_.at({t->server, t->connection}),
                               attempt_timeout(options_) + group_grace, get_capabilities{});
    const running_attempt a{*t, now(), asked.id()};
    asked.then([this, a](const capabilities&) { settled(a, verdict::alive); },
               [this, a](const caf::error& e) { settled(a, verdict_of(from_caf(e))); });
  }
  arm_probe();
}

// ---- status -------------------------------------------------------------------------------------

caf::result<std::vector<key_server_status>> group_actor::status() {
  using statuses = std::vector<key_server_status>;
  auto promise = make_response_promise<statuses>();
  ask_all<statuses>(get_server_status{},
                    [this, answer = deliver_to(promise)](result<replies<statuses>> said) {
                      if (!said)
                        return answer(std::move(said).failure());
                      statuses out(said->size());
                      for (std::size_t i = 0; i < out.size(); ++i) {
                        if (auto& one = (*said)[i]; !one) {
                          out[i].health = "error";
                          out[i].detail = one.failure().message;
                        } else if (!one->empty()) {
                          out[i] = std::move(one->front());
                        }
                        out[i].server = options_.servers[i].name;
                        out[i].circuit = to_string(core_.circuit_of(i));
                        records_[i].describe(out[i]);
                      }
                      answer(std::move(out));
                    });
  return promise;
}

// ---- set-up -------------------------------------------------------------------------------------

namespace {

std::uint64_t random_number() {
  return decode_number(crypto::random_bytes(8));
}

tls::stream_options stream_options_of(const kmip_group_options& options, const key_server& server) {
  tls::stream_options out;
  out.host = server.host;
  out.port = server.port;
  out.trusted_pem = options.trusted_pem;
  if (!options.client_certificate_pem.empty())
    out.identity = http::tls_identity{options.client_certificate_pem, options.client_private_key};
  out.legacy_ciphers = options.legacy_ciphers;
  out.connect_timeout = std::min(attempt_timeout(options), connect_timeout_max);
  return out;
}

} // namespace

kmip_api spawn_kmip_group(caf::actor_system& system, kmip_group_options options,
                          connection_maker connect) {
  return system.spawn<group_actor>(std::move(options), std::move(connect));
}

kmip_api spawn_kmip_group(caf::actor_system& system, http::io_pool& pool,
                          kmip_group_options options) {
  auto connect = [options, &pool](caf::actor_system& sys, std::size_t index) {
    const key_server& server = options.servers[index];
    connection_options out;
    out.server = server.name;
    out.username = options.username;
    out.device = options.device;
    out.password = options.password;
    out.in_flight_max = std::max<std::size_t>(options.in_flight_max, 1);
    out.batch_max = std::max<std::size_t>(options.batch_max, 1);
    out.request_timeout = attempt_timeout(options);
    out.setup_timeout = attempt_timeout(options);
    out.random = random_number;
    return spawn_kmip_connection(
        sys, std::move(out),
        [&pool, stream = stream_options_of(options, server)](tls::stream_events events) {
          return tls::connect(pool, stream, std::move(events));
        });
  };
  return spawn_kmip_group(system, std::move(options), std::move(connect));
}

} // namespace custos::kmip
