#include "runtime/host/host_process.hpp"

#include "actors/gateway/serving/answers.hpp"
#include "actors/gateway/serving/router.hpp"
#include "actors/host/agent/agent_actor.hpp"
#include "actors/host/agent/enrolment.hpp"
#include "actors/host/client/settings_digest.hpp"
#include "actors/host/keys/ciphertext_file.hpp"
#include "actors/host/keys/host_keys_actor.hpp"
#include "actors/host/keys/kept_key.hpp"
#include "actors/host/keys/kept_keys_actor.hpp"
#include "actors/host/tpm/ima_list.hpp"
#include "actors/host/tpm/phase_marks.hpp"
#include "actors/host/tpm/tpm_actor.hpp"
#include "adapters/files/files.hpp"
#include "adapters/net/known_addresses.hpp"
#include "adapters/net/lookups.hpp"
#include "adapters/rocksdb/data_format.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/era/era_client.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"
#include "runtime/host/boot_records.hpp"
#include "runtime/host/consumer/taken_names.hpp"
#include "runtime/host/credential_socket.hpp"
#include "runtime/host/hierarchy_password.hpp"
#include "runtime/host/host_join.hpp"
#include "runtime/host/host_managers.hpp"
#include "runtime/host/host_tpm_routes.hpp"
#include "runtime/host/local_api.hpp"
#include "runtime/host/local_socket.hpp"
#include "runtime/host/refusal_log.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/stop_signal.hpp"
#include "runtime/server/bridge.hpp"
#include "runtime/server/ops_server.hpp"
#include "runtime/server/server_threads.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>
#include <ctime>
#include <filesystem>
#include <functional>
#include <mutex>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

constexpr std::size_t management_ca_bytes_max = 256U << 10U;

/// Returns the seconds since the machine started, including those for which it slept.
std::int64_t uptime_s() {
  timespec since_boot{};
  ::clock_gettime(CLOCK_BOOTTIME, &since_boot); // Linux always has this clock
  return since_boot.tv_sec;
}

} // namespace

struct host_process final : server_threads {
  explicit host_process(const host_options& o)
      : server_threads(o.common), options(o), now(system_clock_source()) {}
  ~host_process() override { host_process::stop(); }
  result<void> start() override;
  int stop() override;

  result<void> open();
  result<void> choose_name();
  void keep_keys();
  /// Sets `is_refused`, and stores a change of it. The caller holds status_mutex.
  void keep_standing(bool refused);
  /// Follows the stored services, and returns whether they show a later rekey.
  bool follow_services();
  result<bj::object> identity();
  /// Returns the last known addresses of the nodes, and starts to look them up again.
  bj::object look_up_nodes(const host_services& services);
  result<void> listen();
  void add_routes();
  void handle(http::request&& r, const http::responder& respond);
  result<void> listen_locally();
  void measure();
  void report(const host_status& s);
  void report(const rewrap_status& s);
  void publish(const std::string& token) const;

  host_options options;
  clock_source now;
  std::shared_ptr<host::attested_clock> clock; ///< set by open()
  refusal_log refusals{"host.refused", pool, now};
  std::shared_ptr<rocksdb::kv_store> store;
  std::unique_ptr<host_managers> managers;
  std::shared_ptr<protocol::era_memory> eras;
  managed_tpm_api tpm;
  host_agent_api agent;
  host_keys_api keys;
  kept_keys_api kept_keys; ///< set under status_mutex: the agent reports as soon as it is there
  std::unique_ptr<bridge> calls;
  std::unique_ptr<local_api> consumers;
  std::unique_ptr<host_tpm_routes> tpm_routes;
  gateway::router routes;
  metrics measured;
  std::mutex status_mutex;
  host_status last;
  rewrap_status last_rewrap;
  std::unique_ptr<http::server> ops;
  std::unique_ptr<management_endpoint> endpoint;
  std::unique_ptr<local_listener> local;
  std::unique_ptr<local_listener> credentials;
  std::atomic<std::int64_t> rekey = 0; ///< The latest one that the CA of the services shows.
  /// A refusal stands until the host attests again, whatever errors come in between.
  static constexpr const char* refused_key = "refused"; ///< It is in the store meanwhile.
  bool is_refused = false;                              // status_mutex guards it.
  bool is_standing_stored = true; ///< Otherwise the next status is stored. status_mutex guards it.
  bool stopped = false;
  std::atomic<bool> has_machine_name = false; ///< No name is configured or stored yet.
};

void host_process::report(const host_status& s) {
  {
    const std::lock_guard guard(status_mutex);
    last = s;
    keep_standing(host::ends_kept_keys(s) ||
                  (is_refused && (s.state != "attested" || !s.error.empty())));
    if (kept_keys)
      caf::anon_send(kept_keys, s);
  }
  // A host that joined with an earlier release has not stored its name.
  if (s.state == "attested" && managers->joined() && has_machine_name.exchange(false))
    if (const auto kept = managers->keep_name(options.name); !kept)
      log_warning("host.name_not_stored", {{"detail", kept.failure().message}});
  if (s.error.empty())
    log_info("host." + s.state, {{"image", s.image},
                                 {"version", s.image_version},
                                 {"token_expires", std::to_string(s.token_expires)},
                                 {"notice", s.notice}});
  else
    log_warning(
        "host." + s.state,
        {{"check", s.check},
         {"pcr", s.pcr ? std::to_string(*s.pcr) : ""},
         {"event", s.event ? std::to_string(*s.event) : ""},
         {"retryable", s.retryable ? "true" : "false"},
         {"detail", s.error},
         {"notice", s.notice},
         {"next_attempt_in_s", s.next_attempt == 0 ? "" : std::to_string(s.next_attempt - now())}});
}

void host_process::report(const rewrap_status& s) {
  {
    const std::lock_guard guard(status_mutex);
    last_rewrap = s;
  }
  for (const auto& p : s.problems)
    log_warning("host.rewrap_problem", {{"detail", p.message}});
  if (!s.error.empty())
    log_warning("host.rewrap", {{"detail", s.error}});
  else
    log_info("host.rewrap", {{"files", std::to_string(s.files)},
                             {"pending", std::to_string(s.pending)},
                             {"rewrapped", std::to_string(s.rewrapped)},
                             {"failed", std::to_string(s.failed)}});
}

/// For local consumers to show to others: the gate takes no such token, whoever may read it.
void host_process::publish(const std::string& token) const {
  const auto& file = options.reporting_token;
  if (!token.empty()) {
    if (auto written = files::write_file(file, as_bytes(token), 0644); !written)
      log_error("host.reporting_token", {{"detail", written.failure().message}});
    return;
  }
  std::error_code failed;
  std::filesystem::remove(file, failed);
  if (failed)
    log_error("host.reporting_token", {{"detail", file + ": " + failed.message()}});
}

std::string shut_out_file_of(const host_options& options) {
  return std::filesystem::absolute(options.socket).parent_path().string() + ".shut-out";
}

result<host::tpm_options> tpm_options_of(const host_options& options) {
  host::tpm_options t;
  t.tcti = options.tcti;
  const auto ek = tpm::ek_kind_of(options.ek);
  if (!ek)
    return field_error(errc::invalid_argument, "--ek",
                       "expected auto, rsa-2048, ecc-p256, rsa-3072 or ecc-p384");
  t.ek = *ek;
  CUSTOS_TRY(t.passwords.owner,
             read_hierarchy_password(tpm::owner_password_option, options.tpm_owner_password_file));
  CUSTOS_TRY(t.passwords.endorsement,
             read_hierarchy_password(tpm::endorsement_password_option,
                                     options.tpm_endorsement_password_file));
  const auto ak = tpm::ak_algorithm_of(options.ak_algorithm);
  if (!ak)
    return field_error(errc::invalid_argument, "--ak-algorithm", "expected a known algorithm");
  t.ak.algorithm = *ak;
  CUSTOS_TRY(t.ak.handle, host::read_ak_handle(options.ak_handle));
  t.ak.file = std::filesystem::path(options.data_dir) / "ak.tpm";
  t.event_log = options.event_log;
  t.ima_log = options.ima_log;
  t.os_log = options.os_log;
  t.pcrs = 0;
  for (const auto pcr : options.pcrs) {
    if (pcr >= tpm::pcrs_max)
      return field_error(errc::invalid_argument, "--pcrs", "expected PCRs from 0 to 23");
    t.pcrs |= 1U << pcr;
  }
  if (t.pcrs == 0)
    return field_error(errc::invalid_argument, "--pcrs", "expected at least one PCR");
  t.clock = std::make_shared<host::attested_clock>(system_clock_source(), uptime_s);
  t.say = [](const std::string& event, const std::string& detail) {
    log_warning(event, {{"detail", detail}});
  };
  return t;
}

bj::object host_process::look_up_nodes(const host_services& services) {
  bj::object out;
  for (const auto* const list : {&services.attestation, &services.kms})
    for (const auto& service : *list) {
      net::watch_name(service.hostname);
      net::look_up(pool.context().get_executor(), service.hostname, [](auto, const auto&) {});
      if (const auto known = net::known_addresses(service.hostname); !known.empty())
        out[service.hostname] = bj::value_from(known);
    }
  return out;
}

/// What this host's initramfs needs to attest as it. Nothing of it is secret.
result<bj::object> host_process::identity() {
  constexpr std::size_t ak_file_bytes_max = 4096;
  CUSTOS_TRY(const auto applied, host::load_applied(*store));
  const auto enrolled = host::load_enrolment(*store);
  if (applied.services.attestation.empty() || applied.services.kms.empty() || !enrolled)
    return make_error(errc::unavailable, "this host has not joined a site, or is not approved yet. "
                                         "`custos-host status` shows the next step");
  CUSTOS_TRY(const auto ak,
             files::read_octet_file(options.data_dir + "/ak.tpm", ak_file_bytes_max));
  return bj::object{{"host", options.name},
                    {"services", bj::parse(host::services_document(applied.services))},
                    {"addresses", look_up_nodes(applied.services)},
                    {"eras", eras->request_header()},
                    {"attestation_key", crypto::base64url(as_bytes(ak))},
                    {"ak_certificate", crypto::base64url(enrolled->certificate)}};
}

bool host_process::follow_services() {
  const auto applied = host::load_applied(*store); // The agent reports a failure.
  if (applied)
    look_up_nodes(applied->services);
  const auto number = applied ? protocol::rekey_number_of(applied->services) : 0;
  return rekey.exchange(number) < number;
}

void host_process::keep_standing(bool refused) {
  if (std::exchange(is_refused, refused) == refused && is_standing_stored)
    return;
  rocksdb::write_batch batch;
  if (refused)
    batch.put(refused_key, std::string_view("true"));
  else
    batch.erase(refused_key);
  const auto stored = store->write(batch);
  is_standing_stored = stored.ok();
  if (!stored)
    log_warning("host.standing_not_stored", {{"detail", stored.failure().message}});
}

void host_process::keep_keys() {
  const auto say = [](const std::string& event, const std::string& detail) {
    log_info(event, {{"detail", detail}});
  };
  constexpr std::size_t shut_out_bytes_max = 64;
  const auto shut_out = files::read_text_file(shut_out_file_of(options), shut_out_bytes_max);
  const std::lock_guard guard(status_mutex);
  kept_keys =
      host::spawn_kept_keys(system, {agent, tpm, store, clock, say, shut_out ? *shut_out : ""});
  caf::anon_send(kept_keys, last);
}

result<void> host_process::choose_name() {
  if (!options.name.empty())
    return {};
  CUSTOS_TRY(options.name, managers->kept_name());
  has_machine_name = options.name.empty();
  if (has_machine_name)
    options.name = machine_name();
  if (!is_host_name(options.name))
    return field_error(errc::invalid_argument, "--name", "expected 1 to 128 of A-Z a-z 0-9 . _ -");
  return {};
}

result<void> host_process::open() {
  CUSTOS_CHECK(rocksdb::check_data_format(options.data_dir));
  auto failed = files::make_folders(options.data_dir);
  if (failed)
    return field_error(errc::storage_failure, "--data-dir", "cannot be made: " + failed.message());
  std::filesystem::permissions(options.data_dir, std::filesystem::perms::owner_all, failed);
  std::string management_ca;
  if (!options.management_ca.empty()) {
    CUSTOS_TRY(management_ca,
               read_certificate_file(options.management_ca, management_ca_bytes_max));
  }
  CUSTOS_TRY(store, rocksdb::open_store(std::filesystem::path(options.data_dir) / "db",
                                        {.create = true, .heals = true}));
  CUSTOS_TRY(managers,
             host_managers::open(store, management_ca, options.managers, options.coordinator));
  CUSTOS_CHECK(choose_name());
  CUSTOS_TRY(const auto refusal, store->get(refused_key));
  is_refused = refusal.has_value();
  const auto boots = std::make_shared<boot_records>(store, now);
  if (boots->has_bound_root())
    if (const auto closed = host::close_unmarked_phase(options.tcti); !closed)
      log_warning("host.phase_not_marked", {{"detail", closed.failure().message}});
  CUSTOS_TRY(auto t, tpm_options_of(options));
  clock = t.clock;
  tpm = host::spawn_tpm(system, std::move(t));
  host::agent_dependencies given;
  given.host = options.name;
  given.tpm = tpm;
  given.store = store;
  given.now = now;
  given.clock = clock;
  eras = std::make_shared<protocol::era_memory>(options.data_dir + "/eras", [](const error& e) {
    log_warning("host.eras", {{"field", e.field}, {"detail", e.message}});
  });
  given.connect =
      [this](const std::string& trusted_ca,
             const http::tls_identity& identity) -> result<std::shared_ptr<http::client>> {
    http::client_options c;
    c.trusted_pem = trusted_ca;
    c.identity = identity;
    // Otherwise every burst of requests would need new handshakes.
    c.idle_connections_max = local_socket_options().per_user_max;
    CUSTOS_TRY(auto plain, http::client::create(pool, std::move(c)));
    return protocol::with_eras(std::move(plain), eras, trusted_ca);
  };
  given.report = [this](const host_status& s) { report(s); };
  given.ima_growth = std::bind_front(&host::growth_of_ima_list, options.ima_log);
  given.measures_software = std::bind_front(&host::measures_software, options.ima_log);
  if (!options.reporting_token.empty())
    given.publish = [this](const std::string& token) { publish(token); };
  calls = std::make_unique<bridge>(system, actor_threads(options.common.io_threads));
  agent = host::spawn_agent(system, std::move(given));
  host::host_keys_dependencies own;
  own.agent = agent;
  own.store = store;
  own.now = now;
  own.rewrap = options.rewrap;
  if (const auto marked = mark_all_names_taken(); !marked)
    log_warning("host.key_names", {{"detail", marked.failure().message}});
  own.usual_places = {own_keys_folder(), own_keys_folder() + "/*/*.ckek",
                      options.credentials + "/*/*.ckek"};
  auto key_places = own.rewrap;
  key_places.insert(key_places.end(), own.usual_places.begin(), own.usual_places.end());
  own.credentials = options.credentials;
  own.not_reported = [](const error& e) {
    log_info("host.keys_not_reported", {{"detail", e.message}});
  };
  follow_services();
  own.rekey = [this] { return rekey.load(); };
  own.check_s = options.rewrap_check_s;
  own.report = [this](const rewrap_status& s) { report(s); };
  keep_keys();
  own.replaced = [kept = kept_keys](ciphertext_replaced change) {
    caf::anon_send(kept, std::move(change));
  };
  keys = host::spawn_host_keys(system, std::move(own));
  consumers = std::make_unique<local_api>(*calls, agent, keys, kept_keys, clock);
  consumers->rehearse_with(tpm);
  consumers->on_standing([this, settings = host::digest_of_settings()] {
    const std::lock_guard guard(status_mutex);
    return boost::json::object{{"refused", is_refused},
                               {"settings", settings},
                               {"knows_unmarked_initrd", last.knows_unmarked_initrd}};
  });
  consumers->on_identity([this] { return identity(); });
  consumers->keep_boots_in(boots);
  consumers->find_keys_in(std::move(key_places));
  tpm_routes = std::make_unique<host_tpm_routes>(*calls, tpm, options.event_log);
  return {};
}

void host_process::handle(http::request&& r, const http::responder& respond) {
  if (auto known = managers->accept(r.peer, r.peer_links, now()); !known) {
    refusals.note(r.remote, r.path, known.failure().message);
    return respond(http::problem(known.failure()));
  }
  if (const auto stored =
          managers->learn_withdrawn_keys(r.header_value(protocol::withdrawn_keys_header));
      !stored)
    log_warning("host.coordinators_not_stored", {{"detail", stored.failure().message}});
  auto match = routes.find(r.method, r.path);
  if (match.found == nullptr)
    return respond(
        http::problem(make_error(match.allowed.empty() ? errc::not_found : errc::method_not_allowed,
                                 "there is no such resource")));
  const auto who = r.peer.common_name();
  match.found->handle({std::move(r), std::move(match.path), who}, respond);
}

void host_process::add_routes() {
  const auto add = [this](const char* method, const char* path, auto handler) {
    routes.add({method, path, gateway::access::administrator, "",
                gateway::handler_of(std::move(handler))});
  };
  const auto applied = [](const http::responder& respond) {
    return gateway::answer_with<services_applied>(respond, [](const services_applied& a) {
      return bj::object{
          {"revision", a.revision}, {"fingerprint", a.fingerprint}, {"changed", a.changed}};
    });
  };
  const auto status = [this](bool attest_first) {
    return [this, attest_first](const gateway::routed_request&, const http::responder& respond) {
      consumers->status(attest_first, gateway::answer_with<bj::object>(respond, std::identity{}));
    };
  };
  add("PUT", "/host/v1/services",
      [this, applied](const gateway::routed_request& r,
                      const http::responder& respond) -> result<void> {
        CUSTOS_TRY(auto services, host::read_apply(r.request.body));
        log_info("host.services",
                 {{"by", r.principal}, {"revision", std::to_string(services.revision)}});
        calls->ask<services_applied>(
            agent, agent_budget, std::move(services),
            [this, answer = applied(respond)](result<services_applied> outcome) {
              if (follow_services())
                caf::anon_send(keys, rewrap_now{});
              answer(std::move(outcome));
            });
        return {};
      });
  add("DELETE", "/host/v1/services",
      [this, applied](const gateway::routed_request& r, const http::responder& respond) {
        log_info("host.services_cleared", {{"by", r.principal}});
        calls->ask<services_applied>(agent, agent_budget, clear_host_services{}, applied(respond));
      });
  add("GET", "/host/v1/services", [this](const gateway::routed_request&) -> result<bj::object> {
    CUSTOS_TRY(const auto kept, host::load_applied(*store));
    return host::shown_services(kept);
  });
  add("GET", "/host/v1/status", status(false));
  add("POST", "/host/v1/attest", status(true));
  add("PUT", "/host/v1/name", [this](const gateway::routed_request& r) -> result<bj::object> {
    CUSTOS_TRY(auto body, json::parse_object(r.request.body));
    CUSTOS_TRY(const auto name, body.string("name", membership_text_bytes_max));
    if (!is_host_name(name))
      return field_error(errc::invalid_argument, "/name", "expected a host id");
    log_info("host.renamed", {{"by", r.principal}, {"name", name}});
    has_machine_name = false;
    CUSTOS_CHECK(managers->keep_name(name));
    return bj::object();
  });
  add("DELETE", "/host/v1/membership",
      [this](const gateway::routed_request& r) -> result<http::response> {
        log_info("host.left", {{"by", r.principal}});
        CUSTOS_CHECK(managers->leave());
        CUSTOS_CHECK(endpoint->follow_membership());
        http::response gone;
        gone.status = 204;
        return gone;
      });
  tpm_routes->add_to(routes);
}

namespace {

/// The service manager makes the folders of sockets; who starts the agent by hand need not.
void make_folder_of(const std::string& socket) {
  std::error_code there_already;
  std::filesystem::create_directories(std::filesystem::path(socket).parent_path(), there_already);
}

} // namespace

result<void> host_process::listen_locally() {
  make_folder_of(options.socket);
  local_socket_options o;
  o.path = options.socket;
  o.allowed_uids = options.allowed_uids;
  o.allowed_gids = options.allowed_gids;
  CUSTOS_TRY(local, listen_for_consumers(pool, std::move(o),
                                         [this](std::string_view line, unsigned uid,
                                                const local_responder& respond) {
                                           consumers->answer(line, uid, respond);
                                         }));
  if (options.credential_socket.empty())
    return {};
  make_folder_of(options.credential_socket);
  credential_socket_options c;
  c.path = options.credential_socket;
  c.folder = options.credentials;
  CUSTOS_TRY(credentials,
             listen_for_units(pool, std::move(c),
                              [this](request_key r, std::function<void(result<key_ready>)> done) {
                                calls->ask<key_ready>(kept_keys, agent_budget, std::move(r),
                                                      std::move(done));
                              }));
  return {};
}

void host_process::measure() {
  measured.add([this](std::vector<metric_sample>& out) {
    const std::lock_guard guard(status_mutex);
    add_sample(out, "custos_host_attested", "1 while the host holds a token", false,
               last.state == "attested");
    add_sample(out, "custos_host_last_attested_seconds",
               "Unix time of the last granted attestation", false, last.last_attested);
    add_sample(out, "custos_host_token_expires_seconds", "Unix time at which the token ends", false,
               last.token_expires);
    add_sample(out, "custos_host_ciphertexts_pending",
               "Ciphertext files of this host under an older primary key", false,
               last_rewrap.pending);
    add_sample(out, "custos_host_ciphertexts_failed",
               "Ciphertext files of this host that could not be read, opened or replaced", false,
               last_rewrap.failed);
    add_sample(out, "custos_host_ciphertexts_rewrapped_total",
               "Ciphertext files brought under another primary key since the host was set up", true,
               last_rewrap.rewrapped);
  });
}

result<void> host_process::listen() {
  add_routes();
  CUSTOS_TRY(const auto own,
             load_or_make_identity({options.data_dir, "host", options.name, options.addresses}));
  endpoint = std::make_unique<management_endpoint>(
      pool, options, *managers, own,
      [this](http::request&& r, const http::responder& respond) { handle(std::move(r), respond); });
  CUSTOS_CHECK(endpoint->bind());
  consumers->on_join(
      [self = joining_host{options.name, own, pool, *managers, *endpoint, *calls, tpm}](
          json::object& asked, const local_responder& respond) {
        answer_join(self, asked, respond);
      });
  begin_to_serve();
  CUSTOS_CHECK(listen_locally());
  measure();
  CUSTOS_TRY(ops, start_ops_server(pool, options.common, own, measured, [this] {
               const std::lock_guard guard(status_mutex);
               readiness r;
               r.ready = last.state == "attested";
               r.details = {{"state", last.state},
                            {"error", last.error},
                            {"configuration_revision", std::to_string(last.services_revision)}};
               return r;
             }));
  return endpoint->start();
}

std::unique_ptr<server_process> make_host(const host_options& options) {
  return std::make_unique<host_process>(options);
}

result<void> host_process::start() {
  CUSTOS_CHECK(open());
  return listen();
}

int host_process::stop() {
  if (std::exchange(stopped, true))
    return exit_ok;
  if (local)
    local->close();
  if (credentials)
    credentials->close();
  drain(endpoint ? endpoint->stop() : nullptr, ops.get());
  if (calls)
    calls->stop();
  end(all_of(kept_keys, keys, agent, tpm));
  return exit_ok;
}

} // namespace custos::runtime
