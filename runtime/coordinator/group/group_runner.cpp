#include "runtime/coordinator/group/group_runner.hpp"

#include "adapters/octets/octets.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"
#include "runtime/program/log.hpp"
#include "runtime/replication/etcd_runner.hpp"

#include <future>

namespace custos::runtime {

namespace group = cluster::group;

namespace {

constexpr std::chrono::milliseconds group_tick{20};
constexpr std::size_t group_link_queue_bytes_max = 64U << 20U;

raft::milliseconds time_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return static_cast<raft::milliseconds>(now.tv_sec * 1000 + now.tv_nsec / 1'000'000);
}

/// On the link, a coordinator is named by its id, which no later member can have.
result<cluster::link::link_identity> link_identity_of(const group_keys& keys, raft::replica_id id) {
  cluster::link::link_identity out{keys.group_id(), std::to_string(id), {}, {}, {keys.ca}};
  CUSTOS_TRY(out.key, crypto::generate_p256());
  crypto::certificate_request request;
  request.common_name = cluster::node_common_name(out.node);
  request.client_auth = request.server_auth = true;
  request.not_before = keys.ca.not_before();
  request.not_after = keys.ca.not_after();
  CUSTOS_TRY(out.certificate, crypto::issue_certificate(request, out.key, keys.ca_key, &keys.ca));
  return out;
}

} // namespace

result<group::roster_entry> own_roster_entry(const coordinator_options& options) {
  const auto api = parse_listen(options.listen);
  const auto link = parse_listen(options.cluster_listen);
  if (!api || !link)
    return field_error(errc::invalid_argument, api ? "--cluster-listen" : "--listen",
                       "expected address:port");
  return group::roster_entry{
      options.member_name, "https://" + text::host_and_port(options.addresses.front(), api->port),
      link->port, options.etcd.members.empty() ? "" : etcd_folder(options.etcd)};
}

result<std::unique_ptr<group_runner>> group_runner::start(const coordinator_options& options,
                                                          const cluster::key_vault& vault,
                                                          group::roster_entry own,
                                                          std::function<void()> changed) {
  std::unique_ptr<group_runner> out(new group_runner(std::move(changed)));
  CUSTOS_TRY(out->store_, open_group_store(options.data_dir));
  CUSTOS_TRY(out->keys_, load_group_keys(*out->store_, vault));
  CUSTOS_TRY(out->etcd_, open_etcd(options.etcd, "coordinators/" + out->keys_.group_id(),
                                   out->keys_.ca_key.pkcs8_der().reveal_secret()));
  CUSTOS_TRY(out->replica_,
             replica::open(
                 out->store_, time_since_boot, [self = out.get()] { self->post(nullptr); },
                 decode_number(crypto::random_bytes(sizeof(std::uint64_t)))));
  out->etcd_prefix_ = own.etcd_prefix;
  out->replica_->advertise(std::move(own));
  CUSTOS_CHECK(out->listen(options));
  out->thread_ = std::thread(&group_runner::run, out.get());
  return out;
}

result<void> group_runner::listen(const coordinator_options& options) {
  const auto where = parse_listen(options.cluster_listen).value_or(host_port());
  cluster::link::link_options o;
  o.address = where.host;
  o.port = where.port;
  o.send_queue_bytes_max = group_link_queue_bytes_max;
  o.dial_wait_max = std::chrono::seconds(2);
  cluster::link::link_events events;
  events.received = [this](const std::string& peer, bytes frame, cluster::link::receipt held) {
    const auto from = text::number_of<raft::replica_id>(peer).value_or(0);
    post([from, frame = std::move(frame), held = std::move(held)](replica& to) {
      to.received(from, frame);
    });
  };
  events.clash = [](const cluster::link::identity_clash& clash) {
    log_error("coordinator.copied", {{"member", clash.node},
                                     {"detail", "two coordinators have one data directory's "
                                                "identity. Stop the copy"}});
  };
  CUSTOS_TRY(auto identity, link_identity_of(keys_, replica_->log().self()));
  auto link = cluster::link::node_link::listen(pool_, std::move(identity), o, std::move(events),
                                               system_clock_source());
  if (!link)
    return field_error(link.failure().code, "--cluster-listen", link.failure().message);
  link_ = *std::move(link);
  update_link();
  link_->start();
  return {};
}

// A lock that fails here ends the process, as it should.
// NOLINTNEXTLINE(bugprone-exception-escape)
group_runner::~group_runner() {
  if (thread_.joinable()) {
    {
      std::unique_lock held(replica_mutex_);
      const bool was_active = replica_->active() != nullptr;
      replica_->retire();
      // Without the release, the next coordinator only has to wait a few seconds longer.
      if (was_active)
        static_cast<void>(await(
            held, [this] { return replica_->has_retired(); }, std::chrono::seconds(1)));
      const std::lock_guard guard(events_mutex_);
      is_stopping_ = true;
    }
    thread_.join();
  }
  if (etcd_)
    etcd_->stop();
  if (link_)
    link_->stop();
  replica_.reset();
  events_.clear();
  pool_.stop();
}

void group_runner::post(event e) {
  const std::lock_guard guard(events_mutex_);
  events_.push_back(std::move(e));
  has_events_.notify_one();
}

void group_runner::run() {
  for (;;) {
    std::unique_lock waiting(events_mutex_);
    has_events_.wait_for(waiting, group_tick, [this] { return !events_.empty(); });
    if (is_stopping_)
      return;
    const auto events = std::exchange(events_, {});
    waiting.unlock();

    const std::lock_guard guard(replica_mutex_);
    for (const auto& e : events)
      if (e)
        e(*replica_);
    if (etcd_ && etcd_->store().take_change())
      replica_->store_changed();
    auto effects = replica_->step();
    if (!effects)
      return publish(effects.failure());
    perform(*std::move(effects));
    publish(std::nullopt);
    stepped_.notify_all();
  }
}

void group_runner::perform(group::group_effects effects) {
  update_link();
  for (const auto& [to, frame] : effects.frames)
    static_cast<void>(link_->send(std::to_string(to), frame)); // Raft sends lost messages again.
  for (auto& job : effects.jobs)
    cluster::start_store_job(etcd_.get(), std::move(job), [this](cluster::store_outcome outcome) {
      post([outcome = std::move(outcome)](replica& to) { to.job_done(outcome); });
    });
}

void group_runner::update_link() {
  if (linked_ == replica_->membership())
    return;
  linked_ = replica_->membership();
  std::vector<cluster::link::link_member> members;
  for (const auto& m : replica_->members())
    if (const auto url = http::parse_url(m.entry.url))
      members.push_back({std::to_string(m.id), url->host, m.entry.link_port});
  if (const auto set = link_->set_members(std::move(members)); !set)
    log_error("coordinator.members", {{"detail", set.failure().message}});
}

void group_runner::publish(std::optional<error> failure) {
  const auto& log = replica_->log();
  group_view next{replica_->active(), {}, std::move(failure), {}};
  for (const auto& m : replica_->members()) {
    const bool is_self = m.id == log.self();
    const bool is_active = is_self ? next.tenure != nullptr : m.id == replica_->active_member();
    if (is_active && !is_self)
      next.active_url = m.entry.url;
    next.status.coordinators.push_back({m.entry.name, m.entry.url, is_active, m.votes, m.answers,
                                        m.entry.key_id, m.entry.reads_sealed_factors});
    next.roster.push_back(m.entry);
  }
  next.status.uses_etcd = log.uses_store();
  if (const auto trouble = log.trouble())
    next.status.problem = trouble->message;
  if (std::exchange(last_problem_, next.status.problem).empty() && !last_problem_.empty())
    log_error("coordinator.etcd_failing", {{"detail", last_problem_}});
  std::unique_lock held(view_mutex_);
  const bool differs =
      next.tenure != view_.tenure || next.active_url != view_.active_url || next.failure;
  view_ = std::move(next);
  held.unlock();
  if (differs)
    changed_();
}

result<void> group_runner::copy_entries(const char* store, const std::string& prefix,
                                        rocksdb::kv_store& to) const {
  const auto shared = shared_prefix_of(store);
  CUSTOS_TRY(const auto entries, store_->scan(shared + prefix));
  rocksdb::write_batch batch;
  for (const auto& entry : entries)
    batch.put(entry.key.substr(shared.size()), entry.value);
  return batch.empty() ? result<void>() : to.write(batch);
}

result<void> group_runner::leave_etcd() {
  const std::lock_guard guard(replica_mutex_);
  return replica_->leave_store();
}

group_view group_runner::view() const {
  const std::lock_guard guard(view_mutex_);
  return view_;
}

result<void> group_runner::await(std::unique_lock<std::mutex>& held,
                                 const std::function<bool()>& is_done,
                                 std::chrono::seconds patience) {
  post(nullptr);
  if (stepped_.wait_for(held, patience, is_done))
    return {};
  return make_error(errc::unavailable,
                    "the coordinators have not confirmed the change yet. Run the command again");
}

result<void> group_runner::remove_locked(std::unique_lock<std::mutex>& held, raft::replica_id id) {
  // Members announce themselves twice a second. If too few do, remove_member() says so.
  constexpr std::chrono::seconds answer_patience{2};
  const auto asked_at = replica_->now();
  static_cast<void>(await(
      held, [&] { return replica_->can_spare(id, asked_at); }, answer_patience));
  CUSTOS_CHECK(replica_->remove_member(id, asked_at));
  return await(held, [&] { return raft::find_member(replica_->membership(), id) == nullptr; });
}

result<std::pair<raft::replica_id, raft::membership>>
group_runner::admit(const group::roster_entry& entry) {
  std::unique_lock held(replica_mutex_);
  const auto members = replica_->members();
  for (const auto& m : members)
    if (m.entry.name == entry.name ? m.answers : m.entry.url == entry.url)
      return make_error(errc::already_exists,
                        "the group has the coordinator " + m.entry.name + " at " + m.entry.url +
                            ". Choose another --member-name and --addresses, or remove it first");
  for (const auto& m : members)
    if (m.entry.name == entry.name)
      CUSTOS_CHECK(remove_locked(held, m.id));
  CUSTOS_TRY(const auto id, replica_->add_member(entry));
  CUSTOS_CHECK(await(held, [&] {
    const auto* const added = raft::find_member(replica_->membership(), id);
    return added != nullptr && added->info == group::write_roster_entry(entry);
  }));
  return std::pair(id, replica_->membership());
}

result<void> group_runner::remove(const std::string& name) {
  std::unique_lock held(replica_mutex_);
  for (const auto& m : replica_->members()) {
    if (m.entry.name != name)
      continue;
    if (m.id == replica_->log().self())
      return make_error(
          errc::invalid_argument,
          name + " is the active coordinator. Stop it, so that another one takes "
                 "over, and run the command again. That needs three coordinators; with two, "
                 "run `custos-coordinator separate` on the other one");
    return remove_locked(held, m.id);
  }
  return field_error(errc::not_found, "name",
                     "the group has no coordinator " + name + ". See `custos coordinator list`");
}

result<void> group_runner::move_log(bool to_etcd) {
  std::unique_lock held(replica_mutex_);
  if (to_etcd && !replica_->log().uses_store()) {
    if (!etcd_)
      return cluster::no_store_configured();
    std::string lacking;
    const auto all_have_prefix = [&] {
      lacking.clear();
      for (const auto& m : replica_->members())
        if (lacking.empty() && m.entry.etcd_prefix != etcd_prefix_)
          lacking = m.entry.name;
      return lacking.empty();
    };
    // A coordinator that has just joined or restarted reports its prefix a moment later.
    if (!await(held, all_have_prefix))
      return make_error(errc::invalid_argument,
                        "the coordinator " + lacking +
                            " was not started with etcd and the etcd-prefix " + etcd_prefix_ +
                            ". Set the etcd options in its configuration file, and restart it");
    const auto checked = std::make_shared<std::promise<result<void>>>();
    etcd_->check_unused(
        cluster::next_store_era(replica_->log().era()),
        [checked](result<void> outcome) { checked->set_value(std::move(outcome)); });
    held.unlock();
    CUSTOS_CHECK(checked->get_future().get());
    held.lock();
  }
  CUSTOS_CHECK(replica_->move_log(to_etcd));
  return await(held, [&] { return replica_->log().uses_store() == to_etcd; });
}

} // namespace custos::runtime
