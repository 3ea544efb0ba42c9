#pragma once
// What a node is made of, private to its sources: node_process.cpp (start and stop),
// node_gateway.cpp (the gateway actor), node_services.cpp (what the API needs besides actors),
// node_keys.cpp (keys and the Key Provider Service) and node_metrics.cpp.

#include "actors/attestation/hosts/host_records_actor.hpp"
#include "actors/attestation/token/token_keyring.hpp"
#include "actors/attestation/verifier/inline_verifier.hpp"
#include "actors/attestation/verifier/verifier_actor.hpp"
#include "actors/audit/audit_actor.hpp"
#include "actors/gateway/gateway_actor.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/keyprovider/key_provider_actor.hpp"
#include "actors/keyprovider/rotation/rotation_actor.hpp"
#include "actors/keyprovider/rotation/use_records_actor.hpp"
#include "adapters/worker/worker.hpp"
#include "cluster/secrets/encryption_keys.hpp"
#include "cluster/store/node_store.hpp"
#include "runtime/node/audit_keeper.hpp"
#include "runtime/node/backup_contents.hpp"
#include "runtime/node/last_answers.hpp"
#include "runtime/node/node_cluster.hpp"
#include "runtime/node/node_era.hpp"
#include "runtime/node/node_process.hpp"
#include "runtime/node/register_keeper.hpp"
#include "runtime/node/software/software_intake.hpp"
#include "runtime/program/last_backup.hpp"
#include "runtime/replication/audit_pruner.hpp"
#include "runtime/replication/audit_shipper.hpp"
#include "runtime/server/audit_reader.hpp"
#include "runtime/server/bridge.hpp"
#include "runtime/server/metrics.hpp"
#include "runtime/server/ops_server.hpp"
#include "runtime/server/server_threads.hpp"

#include <atomic>
#include <memory>
#include <string>
#include <vector>

namespace custos::runtime {

struct node_process final : server_threads {
  explicit node_process(const node_options& o)
      : server_threads(o.common), options(o), now(system_clock_source()) {}
  ~node_process() override { node_process::stop(); }
  result<void> start() override;
  int stop() override;
  [[nodiscard]] server_maker successor() override;

  result<void> open_store();
  result<void> open_state();
  result<void> prepare_audit_copies();
  result<void> open_host_records(bool has_run_before);
  result<void> open_uses();
  void start_services();
  result<void> start_gateway();
  /// A request that comes here now can be served.
  [[nodiscard]] bool serves() const {
    return front.calls->is_open() && audit_gauges->writable && !cluster->out_of_service() &&
           !cluster->is_behind();
  }
  /// Returns the identity that callers and the audit log see. Its certificate is undated.
  [[nodiscard]] cluster::node_identity served_identity() const;
  [[nodiscard]] http::tls_identity tls_of(const cluster::node_identity& identity) const;

  /// Renews the rotated signing keys that are due, now and every minute.
  void keep_token_keys_fresh();
  async<> renew_token_keys();
  /// Makes the key on a worker, because an RSA key takes longer than a socket or an actor may wait.
  void make_token_key(token_key_request wanted, gateway::callback<config_document> done);

  void add_metrics();
  void add_attestation_metrics(std::vector<metric_sample>& out) const;
  void add_key_server_metrics(std::vector<metric_sample>& out);
  void add_clock_metrics(std::vector<metric_sample>& out);

  // ---- for the gateway actor
  gateway::fast_paths fast_paths();
  gateway::listener_plan listeners_at(const host_port& where);
  [[nodiscard]] readiness current_readiness() const;
  /// Spawns the gateway and returns the API's port. Fails if a listener cannot be opened.
  result<std::uint16_t> open_gateway(const host_port& where);
  [[nodiscard]] result<void> let_callers_in() const;
  async<certificate_replaced> serve_certificate(const cluster::node_identity& to);
  /// These two block until the gateway has done it. They do nothing if it was never spawned.
  void drain_gateway() const;
  void end_gateway();

  // ---- for the API
  gateway::node_ports ports();
  class own_keys;
  std::unique_ptr<gateway::key_holder> make_key_holder();
  async<std::string> make_backup(crypto::key recipient, gateway::backup_parts parts);
  async<std::string> backup_mark();
  async<> count_backup(bool is_stored);

  // ---- for the Key Provider Service
  result<kmip_api> spawn_group(const key_provider& provider);
  keyprovider::key_provider_dependencies key_dependencies();
  keyprovider::key_fast_path_dependencies fast_path_dependencies();
  keyprovider::rotation_dependencies rotation_parts();

  /// Connections to key servers and other nodes have their own threads. Behind thousands of hosts
  /// that boot at once, they would time out just when every host needs them.
  http::io_pool peer_pool{2};
  node_options options;
  gateway::spawned_gateway front; ///< It outlives the parts below, which hold places in its limits.
  admission backups{1};           ///< each holds the configuration in memory twice
  worker slow_work{2, 0, "a new token key"}; ///< It makes backups and token keys.
  clock_source now;
  std::shared_ptr<cluster::node_store> store;
  /// The keys of a rekey. The ConfigStore sets them, and they are read when it has stopped.
  std::optional<cluster::cluster_keys> next_keys;
  std::shared_ptr<void> token_key_timer;
  cluster::node_identity first_identity; ///< The identity that was served at the start.
  crypto::unix_seconds undated_since = 0;
  std::shared_ptr<config_cell> config = std::make_shared<config_cell>();
  std::shared_ptr<attestation::verdict_counters> verdicts =
      std::make_shared<attestation::verdict_counters>();
  std::shared_ptr<audit::audit_gauges> audit_gauges = std::make_shared<audit::audit_gauges>();
  std::shared_ptr<audit::inbox> audit_inbox = std::make_shared<audit::inbox>(audit_gauges);
  audit::recorder write_audit;
  std::shared_ptr<audit::open_changes> open_changes;
  std::shared_ptr<attestation::token_keyring_source> token_keys;
  std::unique_ptr<node_cluster> cluster;
  std::unique_ptr<node_era> era;
  std::atomic<int> exit_code = exit_ok;
  attestation::verifier_shared verifying;
  std::shared_ptr<attestation::record_inbox> record_inbox =
      std::make_shared<attestation::record_inbox>();
  std::shared_ptr<rocksdb::kv_store> records;
  host_records_api host_records;
  std::unique_ptr<cluster::encryption_keys> encryption_keys;
  std::shared_ptr<keyprovider::use_table> uses;
  use_records_api use_records;
  std::unique_ptr<register_keeper> key_register;
  std::vector<verifier_api> verifiers;
  std::shared_ptr<keyprovider::key_fast_path> fast_path;
  std::shared_ptr<attestation::inline_verifier> appraisals;
  key_provider_api keys;
  std::shared_ptr<keyprovider::rotation_problems> rotation_problems =
      std::make_shared<keyprovider::rotation_problems>();
  keyprovider::rotation_api rotation;
  audit_api audit;
  std::unique_ptr<audit_reader> audit_reading;
  std::unique_ptr<audit_keeper> audit_keeping;
  std::shared_ptr<audit_shipper> audit_shipping;
  std::unique_ptr<audit_pruner> audit_pruning;
  std::unique_ptr<bridge> calls;
  std::unique_ptr<gateway::key_holder> key_holder;
  std::unique_ptr<software_intake> intake;
  std::unique_ptr<gateway::node_api> api;
  std::unique_ptr<last_backup> backed_up;
  std::unique_ptr<backup_contents> in_backup;
  last_answers<provider_status_report> provider_reports; ///< by name
  last_answers<cluster_status> cluster_reports;          ///< one
  metrics measured;
  bool stopped = false;
};

} // namespace custos::runtime
