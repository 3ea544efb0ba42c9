#include "runtime/node/node_process.hpp"

#include "adapters/crypto/providers.hpp"
#include "adapters/crypto/succession.hpp"
#include "adapters/tls/groups.hpp"
#include "cluster/config/config_preview.hpp"
#include "cluster/earlier/dated_certificates.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/register_place.hpp"
#include "cluster/store/start_note.hpp"
#include "messages/checks.hpp"
#include "runtime/node/earlier/dated_certificate.hpp"
#include "runtime/node/node_parts.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/stop_signal.hpp"

#include <chrono>
#include <filesystem>

namespace custos::runtime {

namespace {

/// More than can be busy at once, so that two hosts seldom wait for one of them.
constexpr std::size_t inline_verifiers_per_thread = 4;

void warn_of_slow_handshakes() {
  const std::string fast = tls::fast_groups(crypto::fips_provider_active());
  if (const auto group = tls::slow_group_of_system(); !group.empty())
    log_warning(
        "node.slow_tls_group",
        {{"group", group},
         {"detail", "the system's OpenSSL settings prefer a group with which connections "
                    "cost several times as much; if your rules allow it, set tls-groups = \"" +
                        fast + "\" on this server, and review it when OpenSSL is upgraded"}});
}

} // namespace

result<void> node_process::open_store() {
  if (auto keys_of_rekey = std::exchange(next_keys, std::nullopt))
    return store->replace_keys(*std::move(keys_of_rekey));
  auto opened = cluster::node_store::open(
      options.data_dir,
      cluster::node_key_access_of(options.tcti, options.node_key_passphrase_file));
  // The TPM's device may appear later. Waiting here would not help, because systemd grants access
  // only to devices that exist at the start. With this code, it starts the node again.
  if (!opened && opened.failure().code == errc::tpm_failure && opened.failure().retryable)
    opened.failure().code = errc::unavailable;
  CUSTOS_TRY(store, std::move(opened));
  if (store->key_choice().source == cluster::node_key_source::file)
    log_warning("node.key_in_file", {{"detail", std::string(cluster::key_file_warning)}});
  return {};
}

/// The store stays open, because a passphrase from a pipe cannot be read twice.
server_maker node_process::successor() {
  return [o = options, s = store, k = next_keys] {
    auto next = std::make_unique<node_process>(o);
    next->store = s;
    next->next_keys = k;
    return next;
  };
}

result<void> node_process::open_state() {
  CUSTOS_CHECK(open_store());
  CUSTOS_TRY(first_identity, cluster::undated_identity(*store));
  CUSTOS_TRY(undated_since, cluster::undated_since(*store, now()));
  backed_up = std::make_unique<last_backup>(options.data_dir);
  in_backup = std::make_unique<backup_contents>(options.data_dir);
  const auto audit_directory = std::filesystem::path(options.data_dir) / "audit";
  std::error_code unreadable; // Opening the log reports that.
  const bool has_run_before = std::filesystem::exists(audit_directory, unreadable);
  CUSTOS_TRY(auto log, audit::audit_log::open(
                           audit_directory, now(), {}, [s = store, first = first_identity] {
                             const auto identity = undated_or(s->identity(), first);
                             auto chain = s->keys()->ca_links;
                             chain.insert(chain.begin(), identity.certificate);
                             return audit::log_identity{identity.tls_key, chain};
                           }));
  CUSTOS_CHECK(cluster::take_start_note(
      options.data_dir, store->keys()->cluster_id,
      [&](const std::vector<cluster::start_record>& left) -> result<void> {
        for (const auto& one : left)
          log.append({"root", "", one.action, one.object.empty() ? first_identity.name : one.object,
                      "ok", one.detail},
                     now());
        CUSTOS_CHECK(log.append_checkpoint(now()));
        return log.sync();
      }));
  open_changes = audit::open_changes::open(
      options.data_dir, log, now(), {audit::flusher_of(audit, audit_inbox), [](const error& e) {
                                       log_error("audit.write_failed", {{"detail", e.message}});
                                     }});
  audit_reading = std::make_unique<audit_reader>(audit_directory, audit_gauges, audit_inbox);
  CUSTOS_CHECK(prepare_audit_copies());
  audit::audit_dependencies given;
  if (options.audit_wait_for_copy)
    given.await_copy = std::bind_front(&audit_shipper::await_copy, audit_shipping);
  given.now = now;
  given.gauges = audit_gauges;
  given.records = audit_inbox;
  given.complain = [](std::string_view message) {
    log_error("audit.write_failed", {{"detail", std::string(message)}});
  };
  audit = audit::spawn_audit(system, std::move(log), std::move(given));
  write_audit = audit::recorder_of(audit, audit_inbox);
  node_cluster::dependencies d;
  d.system = &system;
  d.pool = &peer_pool;
  d.store = store;
  d.config = config;
  d.now = now;
  d.identity_changed = std::bind_front(&node_process::serve_certificate, this);
  d.keys_changed = [this](cluster::cluster_keys to) {
    if (!std::exchange(next_keys, std::move(to)))
      request_restart();
  };
  d.give_up = [this](const error& why) {
    // A restart cures no copied data directory, and systemd does not restart after this code.
    exit_code = why.check == checks::cluster_identity_clash ? exit_configuration : exit_unavailable;
    request_stop();
  };
  d.set_leaving = [this](std::string node, bool is_leaving, std::function<void()> done) {
    key_register->set_leaving(std::move(node), is_leaving, std::move(done));
  };
  CUSTOS_TRY(this->cluster, node_cluster::open({options.cluster_listen, options.cluster_address,
                                                options.address, options.etcd},
                                               std::move(d)));
  CUSTOS_TRY(era, node_era::open(options.data_dir, *store->keys(), peer_pool, *cluster));
  encryption_keys = std::make_unique<cluster::encryption_keys>(store->seals());
  CUSTOS_CHECK(open_host_records(has_run_before));
  CUSTOS_CHECK(open_uses());
  register_member self{store->identity().name, uses,
                       std::bind_front(&node_cluster::confirm_membership, cluster.get())};
  key_register =
      std::make_unique<register_keeper>(records, config, std::move(self),
                                        register_peers{store->keys()->ca_certificate.pem(),
                                                       [this] { return tls_of(store->identity()); },
                                                       [this] { return cluster->other_urls(); }});
  return {};
}

result<void> node_process::prepare_audit_copies() {
  if (options.audit_wait_for_copy && options.audit.copies == 0 && options.audit.collector.empty())
    return field_error(errc::invalid_argument, "--audit-wait-for-copy",
                       "no key could be released: set --audit-copies or --audit-collector");
  audit_keeping = std::make_unique<audit_keeper>(options.data_dir, store->identity().name);
  audit_shipper::dependencies given;
  given.data_dir = options.data_dir;
  given.name = store->identity().name;
  given.gauges = audit_gauges;
  given.identity = [this] { return tls_of(store->identity()); };
  given.keepers = [this, ca = store->keys()->ca_certificate.pem()] {
    std::vector<audit_keeper_address> others;
    for (auto& url : cluster->other_urls())
      others.push_back({std::move(url), ca});
    return others;
  };
  given.on_lost_records = [this] { caf::anon_send(host_records, node_rolled_back{}); };
  CUSTOS_TRY(audit_shipping, audit_shipper::create(options.audit, std::move(given)));
  return {};
}

/// Beside the configuration, in a store of its own: what is in it changes all the time, and can be
/// lost without harm.
result<void> node_process::open_host_records(bool has_run_before) {
  attestation::host_records_dependencies given;
  CUSTOS_TRY(records, rocksdb::open_store(std::filesystem::path(options.data_dir) /
                                              cluster::records_folder_name,
                                          {.create = true, .heals = true, .is_busy = true}));
  given.store = records;
  given.hosts = verifying.hosts;
  given.config = config;
  given.inbox = record_inbox;
  given.has_run_before = has_run_before;
  given.ak_ca = store->keys()->ak_ca_certificate;
  given.former_ak_cas = store->keys()->former_ak_cas;
  given.now = now;
  given.preview = cluster::with_changes;
  given.complain = [](const error& e) {
    log_error("host_records.write_failed", {{"detail", e.message}});
  };
  CUSTOS_TRY(host_records, attestation::spawn_host_records(system, std::move(given)));
  verifying.changed = attestation::record_changes(host_records, verifying.hosts, record_inbox);
  return {};
}

/// Beside the records of hosts: lost without more harm than a longer wait before a primary key may
/// be retired.
result<void> node_process::open_uses() {
  keyprovider::use_records_dependencies given;
  given.store = records;
  given.complain = [](const error& e) {
    log_error("key_uses.write_failed", {{"detail", e.message}});
  };
  CUSTOS_TRY(uses, keyprovider::load_uses(*records, now()));
  given.uses = uses;
  use_records = keyprovider::spawn_use_records(system, std::move(given));
  return {};
}

void node_process::start_services() {
  const auto& k = *store->keys();
  auto verifier_keys = std::make_shared<attestation::verifier_keys>();
  verifier_keys->challenge_key = k.challenge_key;
  verifier_keys->ak_ca_key = k.ak_ca_key;
  verifier_keys->ak_ca_certificate = k.ak_ca_certificate;
  verifier_keys->former_ak_cas = k.former_ak_cas;
  token_keys = std::make_shared<attestation::token_keyring_source>(
      attestation::initial_key{k.token_key, k.token_kid},
      [s = store](const token_key& key) {
        return s->seals()->open({key.sealed_private_key}, cluster::token_key_use(key.name));
      },
      [](const std::string& problem) {
        log_error("token_key.unusable", {{"detail", problem}});
      });
  verifier_keys->token_keys = token_keys;
  verifier_keys->issuer = k.issuer;
  attestation::verifier_dependencies given{verifier_keys, config, now, verdicts};
  given.shared = verifying;
  given.config_store = this->cluster->config_store();
  given.ticks_us = [] {
    const auto since = std::chrono::steady_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::microseconds>(since).count());
  };
  given.node = "node:" + store->identity().name;
  verifiers = attestation::spawn_verifiers(system, actor_threads(options.common.threads), given);
  appraisals = std::make_shared<attestation::inline_verifier>(
      attestation::inline_verifier_dependencies{
          verifier_keys, config, now, verifying,
          [v = verdicts](const std::string& reason, std::uint64_t us) { v->count(reason, us); },
          given.ticks_us},
      inline_verifiers_per_thread * actor_threads(options.common.io_threads));
  fast_path = std::make_shared<keyprovider::key_fast_path>(fast_path_dependencies());
  keys = keyprovider::spawn_key_provider(system, key_dependencies());
  rotation = keyprovider::spawn_rotation(system, rotation_parts());
  calls = std::make_unique<bridge>(system, actor_threads(options.common.io_threads));
}

http::tls_identity node_process::tls_of(const cluster::node_identity& identity) const {
  const auto& k = *store->keys();
  const auto issuers = k.ca_links.empty() ? k.ca_certificate.pem() : crypto::pem_of_all(k.ca_links);
  return {identity.certificate.pem() + issuers, identity.tls_key};
}

cluster::node_identity node_process::served_identity() const {
  return undated_or(store->identity(), first_identity);
}

result<void> node_process::start_gateway() {
  const auto where = parse_listen(options.listen);
  if (!where)
    return field_error(errc::invalid_argument, "--listen", "expected address:port");
  CUSTOS_TRY(const auto api_port, open_gateway(*where));
  begin_to_serve();
  cluster->begin(*calls, api_port);
  era->keep_exchanging();
  audit_shipping->start();
  // Keys and hosts may have been revoked while this node was down. Callers wait in the backlog.
  cluster->catch_up();
  cluster->watch_members([to = host_records](std::vector<std::uint64_t> ids) {
    caf::anon_send(to, members_changed{std::move(ids)});
  });
  CUSTOS_CHECK(let_callers_in());
  keep_token_keys_fresh();
  audit_pruning = std::make_unique<audit_pruner>(options.data_dir, options.audit, write_audit);
  log_info("node.listening",
           {{"address", where->host},
            {"port", std::to_string(api_port)},
            {"cluster_port", std::to_string(cluster->port())},
            {"node", store->identity().name},
            {"cluster", store->keys()->cluster_id},
            {"configuration_revision", std::to_string(config->load()->revision)}});
  return {};
}

std::unique_ptr<server_process> make_node(const node_options& options) {
  return std::make_unique<node_process>(options);
}

result<void> node_process::start() {
  CUSTOS_CHECK(open_state());
  start_services();
  warn_of_slow_handshakes();
  return start_gateway();
}

int node_process::stop() {
  if (std::exchange(stopped, true))
    return exit_ok;
  drain_gateway();
  slow_work.stop();
  if (intake)
    intake->stop();
  audit_pruning.reset();
  if (audit_reading)
    audit_reading->stop();
  if (audit_keeping)
    audit_keeping->stop();
  if (cluster)
    cluster->stop();
  // Calls that outlast the drain are served until here, while the cluster hands over.
  end_gateway();
  if (calls) {
    calls->stop();
    calls->wait(); // what they have answered goes on record
  }
  auto actors = all_of(rotation, keys, host_records, use_records);
  for (const auto& v : verifiers)
    actors.push_back(caf::actor_cast<caf::actor>(v));
  peer_pool.stop();
  end(actors, audit);
  if (key_register)
    key_register->stop();
  if (audit_shipping)
    audit_shipping->stop(); // The last checkpoint has now been written, and is sent too.
  peer_pool.clear();
  return exit_code;
}

} // namespace custos::runtime
