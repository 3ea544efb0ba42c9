#include "runtime/node/node_cluster.hpp"

#include "adapters/async/scope.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/checks.hpp"
#include "messages/version.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/program.hpp"
#include "runtime/replication/etcd_runner.hpp"

#include <chrono>
#include <future>

namespace custos::runtime {

namespace {

constexpr std::chrono::milliseconds store_stop_budget{3000};
/// This covers an election. A node without a majority must still serve, so it waits no longer.
constexpr std::chrono::milliseconds catch_up_budget{2000};
constexpr std::size_t link_queue_bytes_max = 32U << 20U;

cluster::replica::milliseconds ticks() {
  const auto since = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<cluster::replica::milliseconds>(
      std::chrono::duration_cast<std::chrono::milliseconds>(since).count());
}

std::int64_t unix_ms() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since).count();
}

error not_yet() {
  auto e = make_error(errc::unavailable,
                      "this node has not received the configuration of its cluster yet");
  e.check = "cluster-joining";
  e.retry_after_s = 2;
  return e;
}

} // namespace

// ---- start and stop -----------------------------------------------------------------------------

result<std::unique_ptr<node_cluster>> node_cluster::open(const node_cluster_options& options,
                                                         dependencies given) {
  std::unique_ptr<node_cluster> out(new node_cluster(std::move(given)));
  if (!options.address.empty()) {
    auto address = cluster::replica::parse_link_address(options.address);
    if (!address)
      return field_error(errc::invalid_argument, "--cluster-address", address.failure().message);
  }
  out->wanted_address_ = options.address;
  out->wanted_name_ = options.name;
  CUSTOS_CHECK(out->listen(options));
  return out;
}

result<void> node_cluster::listen(const node_cluster_options& options) {
  const auto where = parse_listen(options.listen);
  if (!where)
    return field_error(errc::invalid_argument, "--cluster-listen", "expected address:port");
  const auto& store = *deps_.store;
  const auto identity = store.identity();
  CUSTOS_TRY(etcd_, open_etcd(options.etcd, "nodes/" + store.keys()->cluster_id,
                              store.keys()->challenge_key->reveal_secret()));
  cluster::link::link_options o;
  o.address = where->host;
  o.port = where->port;
  o.send_queue_bytes_max = link_queue_bytes_max;
  o.dials_all_at_start = true;
  auto link = cluster::link::node_link::listen(
      *deps_.pool, cluster::link::identity_of(*store.keys(), identity), o, events(), deps_.now);
  if (!link)
    return field_error(link.failure().code, "--cluster-listen", link.failure().message);
  link_ = *std::move(link);

  cluster::config_store_dependencies d;
  d.store = store.store();
  d.cell = deps_.config;
  d.cluster_id = store.keys()->cluster_id;
  d.cluster_name = store.keys()->cluster_name;
  d.node = identity.name;
  d.incarnation = link_->incarnation();
  d.program_version = release_version;
  d.seed = decode_number(crypto::random_bytes(sizeof(d.seed)));
  d.ticks = ticks;
  d.unix_ms = unix_ms;
  d.certificate_expires = [this] { return deps_.store->identity().certificate.not_after(); };
  d.send = [l = link_.get()](const std::string& peer, byte_view frame) {
    return l->send(peer, frame);
  };
  d.members = [this](std::vector<cluster::link::link_member> members) {
    bool has_begun_without_address = false;
    for (const auto& m : members)
      if (m.name == deps_.store->identity().name) {
        const std::lock_guard guard(mutex_);
        has_begun_without_address = calls_ != nullptr && !address_;
        address_ = cluster::replica::link_address{m.host, m.port};
      }
    if (auto told = link_->set_members(std::move(members)); !told)
      log_error("cluster.members", {{"detail", told.failure().message}});
    if (has_begun_without_address)
      start_unguarded(introduce());
  };
  d.link_status = [l = link_.get()] { return l->status(); };
  d.changed = [this](const config_ptr& state,
                     const std::vector<cluster::replica::known_member>& members,
                     bool leads) { on_change(state, members, leads); };
  d.leader_changed = [](const std::string& leader, raft::term_number term) {
    if (leader.empty())
      log_warning("cluster.no_leader", {{"term", std::to_string(term)}});
    else
      log_info("cluster.leader", {{"leader", leader}, {"term", std::to_string(term)}});
  };
  d.failed = [this](const cluster::replica_failure& failure) { on_failure(failure); };
  d.gauges = gauges_;
  written_ = d.written;
  d.etcd = etcd_.get();
  CUSTOS_TRY(config_store_, cluster::spawn_config_store(*deps_.system, std::move(d)));
  return {};
}

cluster::link::link_events node_cluster::events() {
  cluster::link::link_events e;
  e.up = [this](const cluster::link::link_peer& peer) {
    log_info("link.up", {{"peer", peer.name}, {"version", peer.program_version}});
    start_unguarded(follow_wanted_name());
  };
  e.down = [](const std::string& name, const error& why) {
    log_warning("link.down", {{"peer", name}, {"detail", why.message}});
  };
  e.received = [this](const std::string& name, bytes frame, cluster::link::receipt done) {
    caf::anon_send(config_store_, link_frame{name, std::move(frame), std::move(done)});
  };
  e.clash = [this](const cluster::link::identity_clash& clash) { on_clash(clash); };
  return e;
}

void node_cluster::begin(bridge& calls, std::uint16_t api_port) {
  {
    const std::lock_guard guard(mutex_);
    calls_ = &calls;
    api_port_ = api_port;
  }
  link_->start();
  start_unguarded(carry_out_left_commands());
  start_unguarded(introduce());
  start_unguarded(follow_wanted_name());
  // A node that is alone may have been leading before it came here.
  go_on_rotating();
}

void node_cluster::resume_upkeep() {
  if (is_stopped())
    return;
  start_unguarded(keep_certificate_fresh());
  start_unguarded(follow_wanted_name());
  go_on_rotating();
}

void node_cluster::catch_up() {
  const auto answer = std::make_shared<std::promise<result<config_status>>>();
  start(call<config_status>(await_configuration{.linearizable = true}, catch_up_budget),
        [answer](result<config_status> status) { answer->set_value(std::move(status)); });
  if (const auto status = answer->get_future().get(); !status)
    log_warning("cluster.not_caught_up", {{"detail", status.failure().message}});
}

void node_cluster::confirm_membership(std::function<void(bool)> done) {
  if (is_stopped())
    return done(false);
  start(call<config_status>(await_configuration{.linearizable = true}),
        [done = std::move(done)](const result<config_status>& status) { done(status.ok()); });
}

void node_cluster::stop() {
  {
    const std::lock_guard guard(mutex_);
    if (std::exchange(stopped_, true))
      return;
  }
  if (config_store_) {
    caf::scoped_actor self(*deps_.system);
    self->request(config_store_, store_stop_budget, drain{})
        .receive([](const drained&) {},
                 [](const caf::error&) { log_warning("cluster.not_handed_over"); });
    caf::anon_send_exit(config_store_, caf::exit_reason::user_shutdown);
    self->wait_for(config_store_);
  }
  if (etcd_)
    etcd_->stop();
  if (link_)
    link_->stop();
}

node_cluster::~node_cluster() {
  stop();
}

bool node_cluster::is_stopped() const {
  const std::lock_guard guard(mutex_);
  return stopped_;
}

// ---- what goes wrong ----------------------------------------------------------------------------

bool node_cluster::may_succeed_later(const error& e) {
  if (e.check == cluster::out_of_service_check)
    return false;
  return e.code == errc::unavailable || e.code == errc::timeout || e.code == errc::overloaded;
}

std::optional<error> node_cluster::out_of_service() const {
  {
    const std::lock_guard guard(mutex_);
    if (ending_ || failure_)
      return ending_ ? ending_ : failure_;
  }
  return gauges_->in_service == 0 ? std::optional(not_yet()) : std::nullopt;
}

bool node_cluster::has_all_links() const {
  return std::ranges::all_of(
      link_->status(), [](const auto& one) { return one.state == cluster::link::link_state::up; });
}

void node_cluster::end_service(const error& why) {
  const std::lock_guard guard(mutex_);
  if (const auto before = std::exchange(ending_, why); !before || before->message != why.message)
    log_error("cluster.out_of_service", {{"detail", why.message}});
}

void node_cluster::on_failure(const cluster::replica_failure& failure) {
  auto why = failure.why;
  if (failure.for_good && why.code == errc::forbidden)
    why.message += ". Stop it, or bring it back with \"custos cluster join --replace\"";
  else if (failure.for_good)
    why.message += ": this node took itself out of service. Rebuild it from the others with "
                   "\"custos cluster join --replace\"";
  log_error("cluster.out_of_service", {{"detail", why.message}});
  const bool ends = !failure.for_good;
  {
    const std::lock_guard guard(mutex_);
    failure_ = why;
    failure_->code = errc::unavailable;
    failure_->check = cluster::out_of_service_check;
  }
  if (ends)
    deps_.give_up(why);
}

void node_cluster::on_clash(const cluster::link::identity_clash& clash) {
  if (!clash.ours) {
    log_error("cluster.identity_clash", {{"node", clash.node}, {"seen_by", clash.seen_by}});
    return;
  }
  auto why = make_error(errc::forbidden,
                        "another process runs with this node's identity, as " + clash.seen_by +
                            " has seen: its data directory was copied. Neither of the two goes on");
  why.check = checks::cluster_identity_clash;
  log_error("cluster.identity_clash", {{"detail", why.message}});
  {
    const std::lock_guard guard(mutex_);
    failure_ = why;
  }
  deps_.give_up(why);
}

// ---- what the node does by itself ---------------------------------------------------------------

later<void> node_cluster::carry_out_left_commands() {
  while (!is_stopped()) {
    const auto left = cluster::left_commands(*deps_.store);
    if (!left)
      log_error("cluster.left_commands", {{"detail", left.failure().message}});
    if (!left || left->empty())
      co_return;
    const auto& command = left->front();
    // A node that has just joined does not know the cluster's version yet.
    const await_configuration everything{.linearizable = true};
    const auto current = co_await call<config_status>(everything);
    result<config_applied> applied = config_applied();
    if (current)
      applied = co_await call<config_applied>(command);
    else
      applied = current.failure();
    if (!applied) {
      if (may_succeed_later(applied.failure()))
        continue;
      if (applied.failure().check == cluster::out_of_service_check)
        co_return; // it stays for the next start
      // Until all nodes are upgraded, there is no list that a key would have to be on.
      if (!is_of_key_list(command.kind) || applied.failure().code != errc::unsupported)
        log_error("cluster.left_command", {{"detail", applied.failure().message}});
    }
    if (auto forgotten = cluster::forget_left_command(*deps_.store, command.operation_id);
        !forgotten) {
      log_error("cluster.left_command", {{"detail", forgotten.failure().message}});
      co_return;
    }
  }
}

void node_cluster::add_metrics(std::vector<metric_sample>& out) const {
  const auto add = [&out](bool counter, const char* name, const char* help, const auto& value) {
    add_sample(out, name, help, counter, value);
  };
  const auto& g = *gauges_;
  add(false, "custos_cluster_term", "Raft term", g.term);
  add(false, "custos_cluster_leads", "1 if this node leads", g.leads);
  add(false, "custos_cluster_leader_known", "1 if this node follows a leader", g.leader_known);
  add(false, "custos_cluster_committed_index", "Last entry of the log known to be committed",
      g.committed);
  add(false, "custos_cluster_applied_index", "Last entry of the log applied here", g.applied);
  add(false, "custos_cluster_members", "Members, voters and standbys", g.members);
  add(false, "custos_cluster_voters", "Members that vote", g.voters);
  add(false, "custos_cluster_requests_waiting", "Changes and questions that wait for the cluster",
      g.requests_waiting);
  add(false, "custos_cluster_in_service", "1 if this node has the configuration and serves",
      g.in_service);
  add(true, "custos_cluster_elections_total", "Changes of term or leader seen", g.elections_seen);
  add(false, "custos_cluster_states_differ", "Other nodes whose state is not this node's: an alarm",
      g.states_differ);
  add(false, "custos_cluster_etcd_failing", "1 if the log is in etcd, which fails or is refused",
      g.etcd_failing);
  add(false, "custos_cluster_behind",
      "1 if this node lacks changes, and sends hosts to other nodes", g.behind);
  const auto config = deps_.config->load();
  const auto* const rekey = config->latest_rekey();
  add(false, "custos_cluster_rekey_unfinished", "1 while keys from before a rekey are still in use",
      rekey != nullptr && !rekey->is_finished);
  const auto links = link_->counters();
  add(true, "custos_link_accepted_total", "Connections of other nodes accepted", links.accepted);
  add(true, "custos_link_refused_total", "Peers that proved who they are and were refused",
      links.refused);
  add(true, "custos_link_handshake_failures_total", "Handshakes that failed",
      links.handshake_failures);
  add(true, "custos_link_shed_total", "Half-open connections that went for others", links.shed);
  add(false, "custos_link_half_open", "Connections that have not proven who they are",
      links.half_open);
  for (const auto& s : link_->status())
    add_sample(out, "custos_link_up", "1 if the link to that node is up", false,
               s.state == cluster::link::link_state::up, {{"peer", s.peer.name}});
}

} // namespace custos::runtime
