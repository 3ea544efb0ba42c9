#include "runtime/coordinator/group/supervisor.hpp"

#include "adapters/files/files.hpp"
#include "cluster/group/leave_etcd.hpp"
#include "cluster/rekey/coordinator_client.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/coordinator/earlier/dated_certificate.hpp"
#include "runtime/coordinator/group/admission.hpp"
#include "runtime/coordinator/group/group_runner.hpp"
#include "runtime/coordinator/group/standby.hpp"
#include "runtime/coordinator/group/standby_log.hpp"
#include "runtime/coordinator/keys/coordinator_rekey.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/stop_signal.hpp"
#include "runtime/replication/etcd_runner.hpp"

namespace custos::runtime {

namespace {

/// The service manager hears of the start when a coordinator is active, or after this time.
constexpr std::chrono::seconds first_active_patience{8};
constexpr std::chrono::seconds rekey_look_interval{1};

class supervisor final : public server_process, public coordinator::coordinator_group {
public:
  explicit supervisor(coordinator_options options) : options_(std::move(options)) {}
  // A lock that fails here ends the process, as it should.
  // NOLINTNEXTLINE(bugprone-exception-escape)
  ~supervisor() override { supervisor::stop(); }

  result<void> start() override;
  int stop() override;

  [[nodiscard]] coordinator::group_status status() const override;
  [[nodiscard]] std::shared_ptr<rocksdb::kv_store> task_store() const override {
    const std::lock_guard guard(task_store_mutex_);
    return task_store_.lock();
  }
  [[nodiscard]] result<std::string> identity_proof() const override {
    return write_identity_proof(options_, identities_, status().uses_etcd);
  }
  [[nodiscard]] result<void> check_peer(const crypto::certificate& peer) const override {
    return check_coordinator_certificate(peer, identities_.towards_members, identities_.anchors);
  }
  result<std::string> admit(const std::string& name, const std::string& url,
                            std::uint16_t link_port, const std::string& key_id) override;
  result<void> remove(const std::string& name) override;
  result<void> move_log(bool to_etcd) override;
  result<protocol::rekey_order> rekey_order_for(const std::string& attempt) override;

private:
  void wake();
  void run();
  result<void> load_keys();
  /// Follows an open request for a rekey. Returns whether the new keys have arrived.
  result<bool> look_for_new_keys();
  result<void> follow_rekey();
  result<void> start_from_disk();
  result<void> start_single();
  result<void> start_group();
  error request_group();
  result<void> convert();
  result<void> follow_group();
  void stop_active();
  void stop_standby();
  void ship_standby_log();
  result<void> leave_etcd_if_asked();
  /// Creates and starts the active coordinator, with the newest client certificate.
  result<void> start_active(coordinator_seat seat);
  using opened_store = result<std::shared_ptr<rocksdb::kv_store>>;
  /// Passes the store on, and remembers it for task_store() if it is the store of the tasks.
  opened_store remember(std::string_view name, opened_store store);

  const coordinator_options options_;
  cluster::key_vault vault_;
  coordinator_identities identities_;
  cluster::group::roster_entry own_;

  // Only the supervisor's thread changes these. It sets `runner_` while nothing else is running.
  std::unique_ptr<group_runner> runner_;
  std::shared_ptr<cluster::group::tenure> tenure_;
  std::unique_ptr<server_process> active_;
  std::unique_ptr<standby> standby_;
  std::optional<std::shared_ptr<audit_shipper>>
      standby_log_; ///< It has a value once that was tried.
  crypto::secret_ptr note_key_;
  std::optional<rekey_follower> rekey_;
  std::string rekey_problem_; ///< The last one that was logged.

  mutable std::mutex task_store_mutex_;
  std::weak_ptr<rocksdb::kv_store> task_store_;

  std::mutex mutex_; ///< This guards the members below, except the thread.
  std::condition_variable changed_;
  cluster::group::roster_entry advertised_; ///< `own_` with the key for a rekey.
  bool has_news_ = false;
  bool wants_group_ = false;
  bool wants_restart_ = false;
  bool is_stopping_ = false;
  bool has_begun_ = false;   ///< The thread has opened the data directory, or has failed to.
  bool has_served_ = false;  ///< This or another coordinator has been active.
  bool has_started_ = false; ///< start() has returned.
  std::optional<error> failure_;
  std::optional<error> conversion_failure_;
  std::thread thread_;
};

result<void> supervisor::load_keys() {
  CUSTOS_CHECK(install_rekey_grant(options_, vault_));
  CUSTOS_TRY(identities_, load_coordinator_identities(options_, vault_));
  CUSTOS_TRY(own_, own_roster_entry(options_));
  own_.key_id = protocol::key_id_of(identities_.client_certificate);
  own_.accepts_notes = true;
  own_.reads_sealed_factors = true;
  advertised_ = own_;
  rekey_.emplace(cluster::pending_keys(options_.data_dir, vault_));
  return {};
}

result<void> supervisor::start() {
  CUSTOS_CHECK(prepare_data_folder(options_.data_dir));
  CUSTOS_TRY(vault_, open_key_vault(options_));
  CUSTOS_CHECK(load_keys());
  // This reports wrong options now, and not when the log is about to move.
  CUSTOS_CHECK(open_etcd(options_.etcd, "coordinators", crypto::random_bytes(32)));
  thread_ = std::thread(&supervisor::run, this);
  std::unique_lock held(mutex_);
  changed_.wait(held, [this] { return has_begun_; });
  changed_.wait_for(held, first_active_patience, [this] { return has_served_ || failure_; });
  has_started_ = true;
  return failure_ ? result<void>(*failure_) : result<void>();
}

int supervisor::stop() {
  if (thread_.joinable()) {
    {
      const std::lock_guard guard(mutex_);
      is_stopping_ = true;
    }
    changed_.notify_all();
    thread_.join();
  }
  return failure_ ? exit_code_of_start(*failure_) : exit_ok;
}

void supervisor::wake() {
  const std::lock_guard guard(mutex_);
  has_news_ = true;
  changed_.notify_all();
}

/// CAF can end an actor system only on the thread that has created it, so all parts live here.
void supervisor::run() {
  auto done = start_from_disk();
  for (;;) {
    const bool serves = done && (active_ || !runner_->view().active_url.empty());
    std::unique_lock held(mutex_);
    has_begun_ = true;
    has_served_ = has_served_ || serves;
    if (!done)
      failure_ = done.failure();
    changed_.notify_all();
    if (!done && has_started_) {
      log_error("coordinator.failed", {{"field", failure_->field}, {"detail", failure_->message}});
      request_stop();
    }
    changed_.wait_for(held, rekey_look_interval,
                      [&] { return has_news_ || is_stopping_ || !done; });
    if (is_stopping_ || !done)
      break;
    has_news_ = false;
    const bool converts = std::exchange(wants_group_, false);
    const bool restarts = std::exchange(wants_restart_, false);
    held.unlock();
    if (restarts)
      stop_active();
    if (runner_)
      done = follow_group();
    else if (converts)
      done = convert();
    else if (restarts)
      done = start_single();
    if (done)
      done = follow_rekey();
  }
  stop_active();
  stop_standby();
  runner_.reset();
}

result<bool> supervisor::look_for_new_keys() {
  CUSTOS_TRY(const auto stored, runner_ ? runner_->read_from_tasks(coordinator::rekey_request_key)
                                        : task_store()->get(coordinator::rekey_request_key));
  if (!stored)
    return false;
  const auto request = coordinator::read_rekey_request(*stored);
  if (request.number <=
      cluster::rekey_number_of_chain(identities_.towards_members.certificate_chain_pem))
    return false;
  auto entry = advertised_;
  auto has_arrived = rekey_->follow(request, entry);
  if (runner_)
    runner_->advertise(entry);
  const std::lock_guard guard(mutex_);
  advertised_ = std::move(entry);
  return has_arrived;
}

result<void> supervisor::follow_rekey() {
  const auto has_arrived = look_for_new_keys();
  if (!has_arrived &&
      std::exchange(rekey_problem_, has_arrived.failure().message) != has_arrived.failure().message)
    log_warning("coordinator.rekey", {{"detail", rekey_problem_}});
  if (!has_arrived || !*has_arrived)
    return {};
  stop_active();
  stop_standby();
  runner_.reset();
  CUSTOS_CHECK(load_keys());
  return start_from_disk();
}

result<protocol::rekey_order> supervisor::rekey_order_for(const std::string& attempt) {
  std::unique_lock held(mutex_);
  const std::vector alone{advertised_};
  held.unlock();
  return order_for_coordinators(options_, identities_, runner_ ? runner_->view().roster : alone,
                                attempt);
}

supervisor::opened_store supervisor::remember(std::string_view name, opened_store store) {
  if (store && name == "tasks") {
    const std::lock_guard guard(task_store_mutex_);
    task_store_ = *store;
  }
  return store;
}

result<void> supervisor::start_from_disk() {
  return belongs_to_group(options_.data_dir) ? start_group() : start_single();
}

result<void> supervisor::start_single() {
  const auto open = [this](const char* name) {
    return remember(name, open_single_store(options_.data_dir, name));
  };
  return start_active({open, [] { return true; }, this});
}

result<void> supervisor::start_active(coordinator_seat seat) {
  seat.restart = [this] {
    const std::lock_guard guard(mutex_);
    wants_restart_ = has_news_ = true;
    changed_.notify_all();
  };
  seat.note_key = note_key_;
  CUSTOS_CHECK(use_stored_successor(options_, identities_));
  active_ = make_active_coordinator(options_, identities_, std::move(seat));
  return active_->start();
}

result<void> supervisor::start_group() {
  CUSTOS_TRY(runner_, group_runner::start(options_, vault_, own_, [this] { wake(); }));
  note_key_ = std::make_shared<const crypto::secret_bytes>(runner_->keys().ca_key.pkcs8_der());
  return follow_group();
}

void supervisor::stop_active() {
  if (active_)
    active_->stop();
  active_.reset();
  tenure_.reset();
}

void supervisor::stop_standby() {
  standby_log_.reset();
  standby_.reset();
}

void supervisor::ship_standby_log() {
  auto identities = identities_;
  const auto is_current = use_stored_successor(options_, identities);
  auto shipper =
      is_current ? close_and_ship_log(options_, identities, *runner_) : is_current.failure();
  if (!shipper)
    log_warning("audit.copy_failed", {{"detail", shipper.failure().message}});
  standby_log_ = shipper ? *std::move(shipper) : nullptr;
}

result<void> supervisor::leave_etcd_if_asked() {
  const auto file = std::filesystem::path(options_.data_dir) / cluster::group::leave_etcd_file_name;
  std::error_code failed;
  if (!std::filesystem::exists(file, failed))
    return {};
  if (const auto view = runner_->view(); view.status.uses_etcd || view.roster.empty()) {
    const auto begun = runner_->leave_etcd();
    return begun ? begun : files::replace_file(file, as_bytes(begun.failure().message), 0600);
  }
  std::filesystem::remove(file, failed);
  return failed ? field_error(errc::storage_failure, file, failed.message()) : result<void>();
}

result<void> supervisor::convert() {
  log_info("coordinator.founding_group");
  stop_active();
  const auto founded = found_group(options_.data_dir, own_, vault_);
  if (!founded) {
    log_error("coordinator.founding_failed", {{"detail", founded.failure().message}});
    const std::lock_guard guard(mutex_);
    conversion_failure_ = founded.failure();
  }
  return start_from_disk();
}

result<void> supervisor::follow_group() {
  const auto view = runner_->view();
  if (view.failure)
    return *view.failure;
  if (const auto left = leave_etcd_if_asked(); !left)
    log_warning("coordinator.leave_etcd", {{"detail", left.failure().message}});
  if (active_ && view.tenure != tenure_) {
    log_warning("coordinator.deposed");
    stop_active();
    wake(); // Stopping takes time, so the view is read again.
    return {};
  }
  if (view.tenure && !active_ && view.tenure->is_valid()) {
    stop_standby();
    tenure_ = view.tenure;
    log_info("coordinator.active", {{"claim", std::to_string(tenure_->claim())}});
    const auto open = [this, held = tenure_](const char* name) {
      return remember(name, held->store(name));
    };
    const auto may_act = [held = tenure_] { return held->is_valid(); };
    if (auto started = start_active({open, may_act, this}); started || may_act())
      return started;
    stop_active();
  }
  if (active_)
    return {};
  if (!standby_) {
    CUSTOS_TRY(standby_, standby::start(options_, identities_, *this, *runner_));
  }
  const bool takes_notes = std::ranges::any_of(view.roster, [&view](const auto& one) {
    return one.url == view.active_url && one.accepts_notes;
  });
  standby_->follow(view.active_url, takes_notes ? note_key_ : nullptr);
  if (!view.active_url.empty() && !standby_log_)
    ship_standby_log();
  return {};
}

coordinator::group_status supervisor::status() const {
  if (runner_)
    return runner_->view().status;
  return {{{own_.name, own_.url, true, true, true, own_.key_id, true}}, false, {}};
}

/// Begins the conversion into a group, and returns the error for the caller that needs it.
error supervisor::request_group() {
  if (!is_object_name(own_.name))
    return make_error(errc::invalid_argument, "the coordinator at " + own_.url +
                                                  " has no usable name. Set member-name there");
  // A port that is taken would otherwise leave the site without any coordinator.
  http::io_pool trial(1);
  auto bound =
      forwarder::listen(trial, parse_listen(options_.cluster_listen).value_or(host_port()), {});
  trial.stop();
  if (!bound)
    return make_error(errc::invalid_argument, "the coordinator " + own_.name + " " +
                                                  bound.failure().message +
                                                  ". Set cluster-listen there");
  bound->reset();
  const std::lock_guard guard(mutex_);
  if (auto failed = std::exchange(conversion_failure_, std::nullopt))
    return make_error(errc::internal, "creating the group failed: " + failed->message);
  wants_group_ = has_news_ = true;
  changed_.notify_all();
  return make_error(errc::unavailable,
                    "it is restarting to form a group, which takes a few seconds");
}

result<std::string> supervisor::admit(const std::string& name, const std::string& url,
                                      std::uint16_t link_port, const std::string& key_id) {
  if (!runner_)
    return request_group();
  CUSTOS_TRY(const auto added, runner_->admit({name, url, link_port, {}, key_id}));
  return write_welcome(options_, identities_, runner_->keys(), added.first, added.second);
}

result<void> supervisor::remove(const std::string& name) {
  if (runner_)
    return runner_->remove(name);
  return field_error(errc::not_found, "name", "this coordinator has no group");
}

result<void> supervisor::move_log(bool to_etcd) {
  if (runner_)
    return runner_->move_log(to_etcd);
  if (!to_etcd)
    return {};
  return own_.etcd_prefix.empty() ? cluster::no_store_configured() : request_group();
}

} // namespace

std::unique_ptr<server_process> make_coordinator(const coordinator_options& options) {
  return std::make_unique<supervisor>(options);
}

} // namespace custos::runtime
