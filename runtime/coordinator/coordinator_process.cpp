#include "runtime/coordinator/coordinator_process.hpp"

#include "actors/audit/audit_actor.hpp"
#include "actors/audit/changes/logged_change.hpp"
#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/api/openapi.hpp"
#include "actors/coordinator/browsers/browser_calls.hpp"
#include "actors/coordinator/coordinator_actor.hpp"
#include "actors/coordinator/people/sign_in_routes.hpp"
#include "actors/coordinator/rekey/key_history.hpp"
#include "actors/coordinator/servers/backup_destination.hpp"
#include "actors/coordinator/status/finding_board.hpp"
#include "actors/coordinator/vapi/vmware_clients.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/crypto/succession.hpp"
#include "adapters/http/forwarded.hpp"
#include "adapters/http/reversed.hpp"
#include "adapters/worker/worker.hpp"
#include "cluster/backup/content.hpp"
#include "cluster/config/image_file.hpp"
#include "messages/caf_error.hpp"
#include "messages/configuration/config_codec.hpp"
#include "runtime/coordinator/audit_shipping.hpp"
#include "runtime/coordinator/coordinator_access.hpp"
#include "runtime/coordinator/coordinator_joining.hpp"
#include "runtime/coordinator/earlier/dated_certificate.hpp"
#include "runtime/coordinator/finding_metrics.hpp"
#include "runtime/coordinator/group/standby.hpp"
#include "runtime/coordinator/member_clients.hpp"
#include "runtime/coordinator/web_console.hpp"
#include "runtime/program/health_check.hpp"
#include "runtime/program/last_backup.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/stop_signal.hpp"
#include "runtime/replication/audit_pruner.hpp"
#include "runtime/server/audit_reader.hpp"
#include "runtime/server/ops_server.hpp"
#include "runtime/server/server_threads.hpp"

#include <filesystem>

namespace custos::runtime {

namespace {

/// Longer than the longest fan-out, so that a caller hears of what failed and not of a timeout.
constexpr std::chrono::seconds beyond_fan_out{15};
/// Reads get this many threads beyond the cores, so that short ones need not wait for long ones.
constexpr std::size_t spare_readers = 4;

/// Seals the secrets once every coordinator that could take over can read them.
void seal_second_factors(const coordinator::rooms& in) {
  if (!std::ranges::all_of(in.group->status().coordinators,
                           &coordinator::group_coordinator::reads_sealed_factors))
    return;
  if (const auto sealed = in.access.users->seal_factors(); !sealed)
    log_warning("coordinator.factors_not_sealed", {{"detail", sealed.failure().message}});
}

/// Returns whether the record is of a change that a backup should have. Backups themselves are not.
bool needs_backup(const audit_record& record) {
  const audit::logged_change change{"", record.actor, "", record.action, record.object, {}};
  return audit::is_change("", record) && !audit::is_routine(change) &&
         !record.action.ends_with("backup");
}

} // namespace

struct coordinator_process final : server_threads, coordinator_identities {
  coordinator_process(const coordinator_options& o, coordinator_identities identities,
                      coordinator_seat given)
      : server_threads(o.common), coordinator_identities(std::move(identities)), options(o),
        seat(std::move(given)), now(system_clock_source()) {}
  ~coordinator_process() override { coordinator_process::stop(); }
  result<void> start() override;
  int stop() override;

  result<void> open_state();
  result<void> listen();
  result<std::shared_ptr<rocksdb::kv_store>> open_store(const char* name) const;
  coordinator::coordinator_ports ports();
  result<void> start_actor();
  coordinator::coordinator_dependencies dependencies();
  [[nodiscard]] result<std::string> back_up(const std::vector<crypto::key>& to,
                                            bool with_principal) const;
  void announce_coordinators();
  void add_metrics();

  coordinator_options options;
  coordinator_seat seat;
  /// Callers and nodes do not wait behind the handshakes with thousands of hosts.
  http::io_pool host_pool{actor_threads(options.common.io_threads)};
  std::shared_ptr<coordinator::actor_address> address =
      std::make_shared<coordinator::actor_address>();
  std::shared_ptr<const coordinator::coordinator_api> api;
  coordinator_actor_api actor;
  worker readers{actor_threads(options.common.threads) + spare_readers};
  worker group_changes{1, coordinator::actor_calls_max};
  clock_source now;
  std::shared_ptr<coordinator::inventory> known;
  std::unique_ptr<coordinator_access> access;
  std::shared_ptr<coordinator::key_lists> key_lists;
  std::shared_ptr<coordinator::task_book> tasks;
  std::shared_ptr<coordinator::host_joining> joining;
  std::shared_ptr<coordinator::event_watch> events;
  std::shared_ptr<audit::audit_gauges> audit_gauges = std::make_shared<audit::audit_gauges>();
  std::shared_ptr<audit::inbox> audit_inbox = std::make_shared<audit::inbox>(audit_gauges);
  audit_api audit;
  std::shared_ptr<audit::open_changes> open_changes;
  std::unique_ptr<audit_reader> audit_reading;
  std::shared_ptr<audit_shipper> audit_shipping;
  std::unique_ptr<audit_pruner> audit_pruning;
  std::vector<crypto::certificate> ca_links;
  std::vector<crypto::certificate> audit_signers;

  std::unique_ptr<coordinator_era> era;
  std::unique_ptr<member_clients> clients;

  std::unique_ptr<webhook> hook; ///< null: none
  std::unique_ptr<last_backup> backed_up;
  std::atomic<std::uint64_t> changes_for_backup = 0;
  coordinator::factor_seals seals;
  std::shared_ptr<coordinator::finding_board> judged =
      std::make_shared<coordinator::finding_board>();
  std::atomic<bool> scraped = false; ///< since members were last asked for the sake of it
  dated_certificate dated{options, client_certificate, seat.restart};
  metrics measured;
  std::unique_ptr<http::server> ops;
  std::unique_ptr<http::server> https;
  bool stopped = false;
};

result<std::shared_ptr<rocksdb::kv_store>> coordinator_process::open_store(const char* name) const {
  CUSTOS_TRY(auto store, seat.open_store(name));
  return coordinator::with_one_writer(std::move(store), [at = address] { return at->may_write(); });
}

result<void> coordinator_process::open_state() {
  const std::filesystem::path directory(options.data_dir);
  CUSTOS_TRY(auto store, open_store("db"));
  CUSTOS_TRY(auto opened, coordinator::inventory::open(store));
  known = std::move(opened);
  backed_up = std::make_unique<last_backup>(options.data_dir);
  era = std::make_unique<coordinator_era>(directory, anchors, known);
  clients =
      std::make_unique<member_clients>(pool, host_pool, towards_members, known, seat.may_act, *era);
  access_options who;
  who.issuer_files = options.issuers;
  for (const auto& name : options.auditors)
    who.certified[name] = role::auditor;
  for (const auto& name : options.administrators)
    who.certified[name] = role::administrator;
  std::vector<crypto::key> sealing{signing.private_key};
  if (former_signing_key)
    sealing.push_back(*former_signing_key);
  who.seals = seals = coordinator::factor_seals(sealing);
  who.sessions.idle_s = options.session_idle_s;
  who.sessions.life_s = options.session_life_s;
  CUSTOS_TRY(access, coordinator_access::open(who, store, pool, now));
  CUSTOS_TRY(auto task_store, open_store("tasks"));
  CUSTOS_CHECK(coordinator::key_lists::move_restored(*store, *task_store));
  CUSTOS_TRY(key_lists, coordinator::key_lists::open(task_store));
  // Beside the tasks, since neither is part of a backup.
  CUSTOS_TRY(joining, host_joining_of(task_store, own, towards_members, anchors));
  CUSTOS_TRY(ca_links,
             crypto::certificates_from_pem(as_bytes(towards_members.certificate_chain_pem)));
  std::erase_if(ca_links, [](const auto& one) { return crypto::rekey_number(one) == 0; });
  const auto rekey = ca_links.empty() ? 0 : crypto::rekey_number(ca_links.front());
  CUSTOS_CHECK(coordinator::check_rekey_of_certificate(*store, rekey));
  if (rekey != 0)
    CUSTOS_CHECK(coordinator::end_tokens_before_rekey(*task_store, *joining->tokens, rekey));
  CUSTOS_TRY(audit_signers, coordinator::record_audit_signer(*task_store, server_certificate));
  CUSTOS_TRY(tasks, coordinator::task_book::open(std::move(task_store), now));
  events =
      std::make_shared<coordinator::event_watch>(std::make_shared<coordinator::event_hub>(now()));
  known->on_change(
      [e = events](const coordinator::member& m, bool added) { e->member_changed(m, added); });
  CUSTOS_TRY(auto signer, crypto::certificates_from_pem(as_bytes(own.certificate_chain_pem)));
  CUSTOS_TRY(auto log,
             audit::audit_log::open(
                 directory / "audit", now(), {},
                 [by = audit::log_identity{own.private_key, std::move(signer)}] { return by; }));
  open_changes = audit::open_changes::open(
      directory, log, now(), {audit::flusher_of(audit, audit_inbox), [](const error& e) {
                                log_error("audit.write_failed", {{"detail", e.message}});
                              }});
  audit_reading = std::make_unique<audit_reader>(directory / "audit", audit_gauges, audit_inbox);
  audit::audit_dependencies given;
  given.now = now;
  given.gauges = audit_gauges;
  given.records = audit_inbox;
  given.complain = [](std::string_view message) {
    log_error("audit.write_failed", {{"detail", std::string(message)}});
  };
  audit = audit::spawn_audit(system, std::move(log), std::move(given));
  CUSTOS_TRY(audit_shipping, start_audit_shipping(
                                 options, towards_members,
                                 [k = known] { return audit_keepers_in(*k); }, audit_gauges));
  audit_pruning = std::make_unique<audit_pruner>(directory, options.audit,
                                                 audit::recorder_of(audit, audit_inbox));
  return {};
}

/// The inventory is small: this takes milliseconds. An identity that was given belongs to whoever
/// gave it, and so do the certificates that calls are made with.
result<std::string> coordinator_process::back_up(const std::vector<crypto::key>& to,
                                                 bool with_principal) const {
  backup::coordinator_content content;
  CUSTOS_TRY(content.entries, known->entries());
  access->control().users->unseal(content.entries);
  CUSTOS_TRY(const auto lists, key_lists->entries());
  content.entries.insert(content.entries.end(), lists.begin(), lists.end());
  std::ranges::sort(content.entries, {}, &rocksdb::kv_entry::key);
  if (with_principal) {
    content.principal_pem = principal->certificate_pem;
    content.principal_key = principal->signer.key.pkcs8_der();
  }
  if (options.tls_certificate.empty()) {
    content.certificate_pem = own.certificate_chain_pem;
    content.private_key = own.private_key.pkcs8_der();
  }
  CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(own.certificate_chain_pem)));
  return backup::back_up_coordinator({options.name, chain.front(), own.private_key}, content,
                                     {to.begin(), to.end()}, now());
}

coordinator::coordinator_ports coordinator_process::ports() {
  coordinator::coordinator_ports p;
  p.outbound_address = [this](std::string_view certificate) {
    return clients->outbound().address_of(certificate);
  };
  p.known = known;
  p.tasks = tasks;
  p.resume_read = std::bind_front(&worker::post, &readers);
  p.begin_in_group = std::bind_front(&worker::try_post, &group_changes);
  p.joining = joining;
  p.make_backup = [this](const std::vector<crypto::key>& to, bool with_principal,
                         const std::function<void(result<std::string>)>& done) {
    done(back_up(to, with_principal));
  };
  p.count_backup = [this](bool is_stored) {
    is_stored ? backed_up->stored(now()) : backed_up->made(now());
  };
  p.judged = judged;
  p.read_image = [](byte_view file) -> result<coordinator::image_document> {
    CUSTOS_TRY(const auto read, cluster::read_image_file(file));
    return coordinator::image_document{read.image.name, read.image.version,
                                       cluster::write_object(read.image)};
  };
  p.seals = seals;
  p.backup_mark = [this, start = crypto::hex(crypto::random_bytes(8))] {
    return start + "-" + std::to_string(changes_for_backup);
  };
  p.audit = [this, write_audit = audit::recorder_of(audit, audit_inbox)](audit_record record) {
    if (needs_backup(record))
      ++changes_for_backup;
    write_audit(std::move(record), nullptr);
  };
  p.open_changes = open_changes;
  p.audit_log = audit_reading->source();
  p.events = events;
  p.anchors = anchors;
  p.access = access->control();
  p.access.keys = key_lists;
  p.access.sign_in_issuer = [kept = known] { return kept->recovery().sign_in.issuer; };
  p.principals = [known = p.access.certified] { return known->principals(); };
  p.own = principal;
  p.server_certificate = server_certificate;
  p.client_certificate = client_certificate;
  p.ca_links = ca_links;
  p.audit_signers = audit_signers;
  p.now = now;
  p.group = seat.group;
  return p;
}

coordinator::coordinator_dependencies coordinator_process::dependencies() {
  coordinator::coordinator_dependencies given;
  given.ports = ports();
  given.address = address;
  given.targets_of = [this](const auto& members) { return clients->targets_of(members); };
  given.limits_of = [this](const coordinator::fan_out_order& order) {
    coordinator::fan_out_limits limits;
    limits.window = options.fan_out_window;
    limits.member = std::chrono::seconds(options.fan_out_host_s) + order.extra_time +
                    clients->outbound().reconnection_time(order.to);
    limits.whole = std::chrono::seconds(options.fan_out_s);
    limits.insists = order.insists;
    if (order.patience.count() > 0)
      limits.member = std::min(limits.member, order.patience);
    return limits;
  };
  given.watching = {hook != nullptr, [this] { return scraped.exchange(false); }};
  given.each_round = [this](const coordinator::rooms& in) {
    dated.replace(in);
    seal_second_factors(in);
    if (const auto sealed = coordinator::seal_destination_again(in); !sealed)
      log_warning("coordinator.destination_not_sealed", {{"detail", sealed.failure().message}});
    if (const auto sealed = coordinator::seal_client_secret_again(in); !sealed)
      log_warning("coordinator.client_secret_not_sealed", {{"detail", sealed.failure().message}});
    clients->outbound().forget_removed();
  };
  given.announce = [this] { announce_coordinators(); };
  return given;
}

/// Returns when the actor has taken up the unfinished tasks, which must precede every new call.
result<void> coordinator_process::start_actor() {
  const coordinator::running_coordinator running(system, dependencies());
  api = running.api;
  actor = running.actor;
  result<void> started;
  const caf::scoped_actor self(system);
  self->request(actor, caf::infinite, start_coordinator{})
      .receive([](coordinator_started) {},
               [&started](const caf::error& e) { started = from_caf(e); });
  return started;
}

/// Lets outbound hosts know the URLs of all coordinators, and all hosts the withdrawn keys.
void coordinator_process::announce_coordinators() {
  const auto callers = access->control().certified->principals();
  if (const auto ended = callers->withdrawals.find(principal->connection_name);
      ended != callers->withdrawals.end())
    clients->outbound().set_withdrawn_keys(ended->second.keys);
  // A restored coordinator keeps its certificate, so that shows whether it has a new address.
  const auto& name = options.addresses.front();
  const bool has_moved = std::ranges::count(server_certificate.dns_names(), name) == 0 &&
                         std::ranges::count(server_certificate.ip_addresses(), name) == 0;
  if (seat.may_act() && !era->ended())
    clients->outbound().announce(seat.group->status(), has_moved);
}

void coordinator_process::add_metrics() {
  measured.add([this](std::vector<metric_sample>& out) {
    add_http_metrics(out, https->counters());
    scraped = true;
    for (const auto& cluster : known->clusters()) {
      add_sample(out, "custos_members", "Nodes or hosts in the inventory", false,
                 known->members(cluster.id).size(), {{"cluster", cluster.id}});
      add_sample(out, "custos_members_silent", "Of them, those that gave no answer when last asked",
                 false, events->silent_members(cluster.id), {{"cluster", cluster.id}});
      if (cluster.type == coordinator::cluster_type::trust_authority)
        add_sample(out, "custos_hosts_refused", "Hosts whose newest verdict refuses them", false,
                   events->refused_hosts(cluster.id, now()), {{"cluster", cluster.id}});
    }
    add_finding_metrics(out, judged->current(now()));
    add_own_certificates(out, server_certificate, client_certificate);
    add_last_backup(out, "coordinator", *backed_up);
    add_group_metrics(out, seat.group->status(), true);
    audit_shipping->add_metrics(out);
    add_sample(out, "custos_audit_records_total", "Audit records on disk since the start", true,
               audit_gauges->records);
  });
}

result<void> coordinator_process::listen() {
  const auto where = parse_listen(options.listen);
  if (!where)
    return field_error(errc::invalid_argument, "--listen", "expected address:port");
  http::server_options o;
  o.address = where->host;
  o.port = where->port;
  o.tls = own;
  o.allow_tls_1_2 = options.tls_min == "1.2";
  o.request_timeout = std::chrono::seconds(options.fan_out_s) + beyond_fan_out;
  o.trusted_proxies = options.trusted_proxies;
  auto serve = coordinator::vapi::with_vmware_clients(
      coordinator::contract_text(), [this](http::request&& r, const http::responder& respond) {
        if (!seat.may_act())
          return respond(coordinator::contract_error(no_longer_active()));
        api->handle(std::move(r), respond);
      });
  CUSTOS_TRY(auto console, read_installed_console());
  serve = coordinator::with_console(std::move(console),
                                    coordinator::with_browser_calls(std::move(serve)));
  auto handle =
      with_health_check([this] { return audit_gauges->writable.load(); }, std::move(serve));
  const auto nodes = [this] {
    std::vector<coordinator::member> all;
    for (const auto& cluster : known->clusters())
      if (cluster.type == coordinator::cluster_type::trust_authority)
        std::ranges::move(known->members(cluster.id), std::back_inserter(all));
    return clients->targets_of(all);
  };
  CUSTOS_TRY(https,
             http::server::listen(pool, std::move(o), era->around(nodes, std::move(handle))));
  CUSTOS_CHECK(http::accept_reversed(*https, towards_members,
                                     [this](const auto& host, std::string_view remote) {
                                       return clients->outbound().find(host.pem(), remote);
                                     }));
  http::accept_forwarding_notes(*https, seat.note_key);
  add_metrics();
  const auto ready = [this] {
    readiness state;
    state.ready = audit_gauges->writable && !era->ended();
    state.details = {{"name", options.name},
                     {"role", "active"},
                     {"audit", audit_gauges->writable ? "ok" : "cannot be written"}};
    return state;
  };
  const auto check_client = [this, people = access->control().certified](
                                const crypto::certificate& peer) -> result<void> {
    if (gateway::proved_name(peer, anchors, now()) != peer.common_name())
      return {};
    CUSTOS_CHECK(people->check_not_ended(peer));
    return key_lists->admit(peer, now());
  };
  CUSTOS_TRY(ops, start_ops_server(pool, options.common, own, measured, ready, check_client,
                                   towards_members.certificate_chain_pem));
  CUSTOS_TRY(hook, webhook::start(pool, options.webhook, events->hub(), now));
  begin_to_serve();
  CUSTOS_CHECK(start_actor());
  https->start();
  log_info("coordinator.listening",
           {{"address", where->host}, {"port", std::to_string(https->port())}});
  return {};
}

std::unique_ptr<server_process> make_active_coordinator(const coordinator_options& options,
                                                        coordinator_identities identities,
                                                        coordinator_seat seat) {
  return std::make_unique<coordinator_process>(options, std::move(identities), std::move(seat));
}

result<void> coordinator_process::start() {
  CUSTOS_CHECK(open_state());
  return listen();
}

int coordinator_process::stop() {
  if (std::exchange(stopped, true))
    return exit_ok;
  if (events)
    events->hub().close();
  drain(https.get(), ops.get());
  audit_pruning.reset();
  if (access)
    access->stop();
  // What is under way goes on after the next start.
  if (tasks)
    tasks->close();
  address->close();
  if (actor) {
    // This waits for the step that is running. The fan-outs end with the actor.
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    caf::scoped_actor(system)->wait_for(actor);
  }
  group_changes.stop();
  readers.stop();
  if (audit_reading)
    audit_reading->stop();
  host_pool.stop();
  end({}, audit);
  if (audit_shipping)
    audit_shipping->stop();
  host_pool.clear();
  return exit_ok;
}

} // namespace custos::runtime
