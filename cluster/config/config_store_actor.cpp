#include "cluster/config/config_store_actor.hpp"

#include "cluster/config/config_page.hpp"
#include "cluster/config/state_image.hpp"
#include "cluster/replica/disk.hpp"
#include "cluster/replica/status.hpp"
#include "cluster/replica/wire.hpp"
#include "messages/caf_error.hpp"
#include "messages/causes.hpp"

#include <map>
#include <utility>
#include <vector>

namespace custos::cluster {

namespace {

// Not the whole namespace: it has a class of its own name.
using replica::disk_job;
using replica::disk_result;
using replica::load_replica;
using replica::member_change;
using replica::membership_answer;
using replica::outgoing_frames;
using replica::perform;
using replica::read_member_info;
using replica::replica_identity;
using replica::reply;
using replica::request_token;
using replica::settled;
using replica::stored_log;
using replica::stored_replica;
using std::chrono::milliseconds;

/// A fifth of a heartbeat.
constexpr milliseconds tick_interval{20};
/// How long a removed node keeps its link, so that it hears that it was removed.
constexpr replica::milliseconds farewell_ms = 2000;
/// How often the links are asked whether this node is still welcome.
constexpr replica::milliseconds links_look_ms = 1000;
/// How long a stopping leader waits for the next one.
constexpr replica::milliseconds hand_over_ms = 1500;

/// Blocking work of one replica, in order: its disk, and images of its state.
using disk_actor_api = caf::typed_actor<caf::reacts_to<posted_work>>;

class disk_actor : public disk_actor_api::base {
public:
  explicit disk_actor(caf::actor_config& cfg) : disk_actor_api::base(cfg) {}
  const char* name() const override { return "config_store_disk"; }
  disk_actor_api::behavior_type make_behavior() override {
    return {[](const posted_work& work) { (*work.run)(); }};
  }
};

class config_store_actor : public config_store_api::base {
public:
  config_store_actor(caf::actor_config& cfg, config_store_dependencies given,
                     const stored_replica& found, config_state state, disk_actor_api disk)
      : config_store_api::base(cfg), deps_(std::move(given)), disk_(std::move(disk)),
        log_(std::make_shared<stored_log>(found)),
        replica_(identity_of(found), deps_.options, found.recovered(state.applied_index()),
                 std::move(state), deps_.seed, deps_.ticks()) {
    set_default_handler(caf::drop);
    set_exit_handler([this](caf::exit_msg& message) { quit(std::move(message.reason)); });
  }

  const char* name() const override { return "config_store"; }

  config_store_api::behavior_type make_behavior() override {
    carry_out();
    delayed_send(this, tick_interval, tick{});
    return {
        [this](const config_command& command) {
          return ask_replica<config_applied>(&replica::replica::apply, command);
        },
        [this](get_config_status) { return to_caf(status()); },
        [this](const get_config_object& call) { return to_caf(read(call)); },
        [this](const list_config_objects& call) { return to_caf(list(call)); },
        [this](get_config_state) {
          return held_config_state{std::make_shared<const config_state>(replica_.state())};
        },
        [this](const await_configuration& call) {
          return ask_replica<config_status>(&replica::replica::settle, call.revision,
                                            call.linearizable);
        },
        [this](const change_membership& call) { return change(call); },
        [this](const transfer_leadership& call) {
          return ask_replica<config_status>(&replica::replica::transfer, call.to);
        },
        [this](const log_move& call) {
          return ask_replica<config_status>(&replica::replica::move_log, call);
        },
        [this](get_cluster_status) { return cluster_now(); },
        [this](drain) { return hand_over(); },
        [this](const link_frame& frame) {
          replica_.received(deps_.ticks(), frame.peer, frame.octets);
          carry_out_soon();
        },
        [](const posted_work& work) { (*work.run)(); },
        [this](const tick&) { on_tick(); },
    };
  }

  void on_exit() override {
    anon_send_exit(disk_, caf::exit_reason::user_shutdown);
    give_up(make_error(errc::unavailable, "the node is stopping"));
  }

private:
  template <class T>
  using answer_to = caf::typed_response_promise<T>;
  using any_promise = std::variant<answer_to<config_applied>, answer_to<config_status>,
                                   answer_to<membership_changed>>;

  /// To who asks now: nothing was done, and another node may do it.
  static error out_of_service(error why) {
    why.code = errc::unavailable;
    why.check = out_of_service_check;
    return why;
  }
  /// To who waits: a change may be on its way, and this node does not hear of it any more.
  template <class T>
  static error unanswered(const answer_to<T>&, error why) {
    if constexpr (std::is_same_v<T, config_status>) {
      return out_of_service(std::move(why));
    } else {
      why.code = errc::unavailable;
      why.message += ": the change may still take effect";
      why.check = "cluster-outcome-unknown";
      return why;
    }
  }

  /// Whoever still waits is told; a promise that is kept would keep this actor, too.
  void give_up(const error& why) {
    for (auto& [token, waiting] : waiting_)
      std::visit([&](auto& to) { to.deliver(to_caf(unanswered(to, why))); }, waiting);
    waiting_.clear();
    end_hand_over();
  }

  [[nodiscard]] replica_identity identity_of(const stored_replica& found) const {
    return {found.self,
            deps_.node,
            found.introduction,
            deps_.incarnation,
            deps_.program_version,
            cluster_version_newest,
            found.seen};
  }

  template <class T>
  caf::result<T> ask_replica(auto what, const auto&... about) {
    if (stopped_)
      return to_caf(result<T>(out_of_service(stopped_->why)));
    const auto token = ++last_token_;
    auto waiting = make_response_promise<T>();
    waiting_.emplace(token, waiting);
    (replica_.*what)(deps_.ticks(), token, about...);
    carry_out_soon();
    return waiting;
  }

  caf::result<membership_changed> change(const change_membership& call) {
    auto info = read_member_info(call.info);
    if (!info)
      return to_caf(result<membership_changed>(info.failure()));
    return ask_replica<membership_changed>(&replica::replica::change_member,
                                           member_change{call.action, *std::move(info)});
  }

  // ---- what the replica wants done --------------------------------------------------------------

  /// Handles the messages that are already waiting first, so that they share writes and frames.
  void carry_out_soon() {
    if (!std::exchange(is_carry_out_due_, true))
      post(caf::actor_cast<config_store_api>(this), [this] {
        is_carry_out_due_ = false;
        carry_out();
      });
  }

  void carry_out() {
    if (stopped_)
      return;
    auto out = replica_.take();
    const bool leader_changed = notice_leader();
    if (out.state_changed || out.members_changed || leader_changed) {
      const auto snapshot = replica_.state().snapshot();
      if (deps_.changed)
        deps_.changed(snapshot, replica_.members(), replica_.leads());
      if (out.state_changed && deps_.cell)
        deps_.cell->publish(snapshot);
    }
    if (out.members_changed)
      tell_members();
    if (out.disk)
      write(*std::move(out.disk));
    for (const auto& to : out.send)
      send_frames(to);
    for (auto& [revision, objects] : out.written)
      deps_.written->add(revision, std::move(objects));
    for (auto& one : out.replies)
      deliver(one);
    for (auto& job : out.store_jobs)
      start_store_job(deps_.etcd, std::move(job),
                      [this, self = caf::actor_cast<config_store_api>(this)](store_outcome done) {
                        post(self, [this, done = std::move(done)]() mutable {
                          replica_.store_job_done(deps_.ticks(), std::move(done));
                          carry_out();
                        });
                      });
    if (out.image_of)
      make_image(std::move(out.image_of));
    update_gauges();
    if (replica_.fault())
      stop_serving(failure_of(*replica_.fault()));
    else if (replica_.is_removed())
      stop_serving({was_removed(), true});
  }

  static error was_removed() {
    return make_error(errc::forbidden, "this node was removed from its cluster");
  }

  void send_frames(const outgoing_frames& to) {
    if (!deps_.send)
      return;
    for (const auto& frame : to.frames)
      if (!deps_.send(to.to, frame))
        return; // as if it was lost on the way; parts of it would be of no use
  }

  void write(disk_job job) {
    post_to_disk([this, store = deps_.store, log = log_, job = std::move(job),
                  self = caf::actor_cast<config_store_api>(this)] {
      auto outcome = std::make_shared<disk_result>(perform(*store, *log, job));
      post(self, [this, outcome] {
        if (!outcome->written)
          return stop_serving(failure_of(outcome->written.failure()));
        replica_.disk_done(deps_.ticks(), std::move(outcome->installed));
        carry_out();
      });
    });
  }

  void make_image(std::shared_ptr<const config_state> state) {
    // Not on the disk's actor: writes go on meanwhile.
    system().spawn<caf::detached>(
        [this, self = caf::actor_cast<config_store_api>(this)](caf::event_based_actor*,
                                                               const held_config_state& held) {
          auto image = std::make_shared<const bytes>(encode_state(*held.state));
          post(self, [this, image, index = held.state->applied_index()] {
            replica_.image_made(index, image);
            carry_out();
          });
        },
        held_config_state{std::move(state)});
  }

  /// `work` runs on this actor's thread, unless it has ended.
  static void post(const config_store_api& self, std::function<void()> work) {
    caf::anon_send(self, posted_work{std::make_shared<std::function<void()>>(std::move(work))});
  }
  void post_to_disk(std::function<void()> work) {
    caf::anon_send(disk_, posted_work{std::make_shared<std::function<void()>>(std::move(work))});
  }

  void deliver(reply& one) {
    const auto found = waiting_.extract(one.to);
    if (found.empty())
      return;
    auto& waiting = found.mapped();
    if (const auto* const why = std::get_if<error>(&one.what))
      std::visit([&](auto& to) { to.deliver(to_caf(*why)); }, waiting);
    else if (const auto* const applied = std::get_if<config_applied>(&one.what))
      std::get<answer_to<config_applied>>(waiting).deliver(*applied);
    else if (const auto* const at = std::get_if<settled>(&one.what))
      std::get<answer_to<config_status>>(waiting).deliver(
          config_status{at->revision, at->fingerprint, deps_.cluster_id, deps_.node});
    else if (const auto* const changed = std::get_if<membership_answer>(&one.what))
      std::get<answer_to<membership_changed>>(waiting).deliver(
          membership_changed{changed->id, replica::encode(changed->members)});
  }

  /// What a later version of the program wrote, a later version reads; and a disk that failed may
  /// hold what is good.
  static replica_failure failure_of(const error& why) { return {why, why.code == errc::corrupted}; }

  /// Says why, to everybody who waits and to the process, and does nothing more.
  void stop_serving(replica_failure failure) {
    if (stopped_)
      return;
    stopped_ = std::move(failure);
    if (stopped_->for_good)
      post_to_disk([store = deps_.store, why = stopped_->why.message] {
        rocksdb::write_batch batch;
        replica::add_out_of_service(batch, why);
        // If the disk refuses this too, the next start finds out by itself.
        static_cast<void>(store->write(batch).ok());
      });
    give_up(stopped_->why);
    if (deps_.gauges)
      deps_.gauges->in_service = 0;
    if (deps_.failed)
      deps_.failed(*stopped_);
  }

  // ---- time and members -------------------------------------------------------------------------

  void on_tick() {
    delayed_send(this, tick_interval, tick{});
    if (stopped_)
      return;
    const auto now = deps_.ticks();
    if (deps_.etcd != nullptr && deps_.etcd->store().take_change())
      replica_.store_changed();
    replica_.tick(now, deps_.unix_ms ? deps_.unix_ms() : 0);
    carry_out();
    if (!leaving_.empty())
      tell_members();
    if (now >= look_at_links_at_) {
      look_at_links_at_ = now + links_look_ms;
      if (!stopped_ && replica::refused_by_majority(replica_, links()))
        stop_serving({was_removed(), true});
    }
    if (!replica_.leads() || now >= hand_over_until_)
      end_hand_over();
  }

  caf::result<drained> hand_over() {
    // Asked twice, it waits for the same.
    if (handing_over_.empty() && (stopped_ || !replica_.step_down()))
      return drained{};
    if (handing_over_.empty())
      hand_over_until_ = deps_.ticks() + hand_over_ms;
    auto waiting = make_response_promise<drained>();
    handing_over_.push_back(waiting);
    carry_out();
    return waiting;
  }

  void end_hand_over() {
    for (auto& waiting : std::exchange(handing_over_, {}))
      waiting.deliver(drained{});
  }

  /// Tells the link who belongs to the cluster; who was removed stays a moment longer.
  void tell_members() {
    if (!deps_.members)
      return;
    const auto now = deps_.ticks();
    auto present = link_members(replica_.members());
    for (const auto& before : told_) {
      const bool stays = std::any_of(present.begin(), present.end(),
                                     [&](const auto& m) { return m.name == before.name; });
      if (!stays)
        leaving_.try_emplace(before.name, now + farewell_ms);
    }
    auto told = present;
    for (auto at = leaving_.begin(); at != leaving_.end();) {
      const bool is_back = std::any_of(present.begin(), present.end(),
                                       [&](const auto& m) { return m.name == at->first; });
      const auto before = std::find_if(told_.begin(), told_.end(),
                                       [&](const auto& m) { return m.name == at->first; });
      if (is_back || now >= at->second || before == told_.end()) {
        at = leaving_.erase(at);
        continue;
      }
      told.push_back(*before);
      ++at;
    }
    told_ = told;
    deps_.members(std::move(told));
  }

  bool notice_leader() {
    const auto& core = replica_.core();
    if (leader_seen_ == core.leader() && term_seen_ == core.term())
      return false;
    leader_seen_ = core.leader();
    term_seen_ = core.term();
    if (deps_.gauges)
      ++deps_.gauges->elections_seen;
    if (!deps_.leader_changed)
      return true;
    std::string name;
    for (const auto& m : replica_.members())
      if (m.id == leader_seen_)
        name = m.info.name;
    deps_.leader_changed(name, term_seen_);
    return true;
  }

  void update_gauges() {
    if (!deps_.gauges)
      return;
    auto& g = *deps_.gauges;
    const auto& core = replica_.core();
    g.states_differ = static_cast<std::uint64_t>(
        std::count_if(replica_.others().begin(), replica_.others().end(),
                      [](const auto& other) { return other.second.agrees == false; }));
    g.term = core.term();
    g.etcd_failing = core.trouble() ? 1 : 0;
    g.behind = replica_.is_behind() ? 1 : 0;
    g.leads = replica_.leads() ? 1 : 0;
    g.leader_known = core.live_leader() != 0 ? 1 : 0;
    g.committed = core.commit_index();
    g.applied = replica_.state().applied_index();
    g.voters = raft::voters_of(*core.log().members());
    g.members = replica_.members().size();
    g.requests_waiting = replica_.requests_waiting();
    g.in_service = stopped_ || replica_.is_empty() ? 0 : 1;
  }

  // ---- reading ----------------------------------------------------------------------------------

  result<void> in_service() const {
    return stopped_ ? result<void>(out_of_service(stopped_->why)) : result<void>();
  }

  result<config_status> status() {
    return config_status{replica_.state().revision(), replica_.state().fingerprint(),
                         deps_.cluster_id, deps_.node};
  }

  result<config_document> read(const get_config_object& call) {
    CUSTOS_CHECK(in_service());
    CUSTOS_CHECK(check_object_name(call.kind, call.name));
    const auto* const found = replica_.state().find(call.kind, call.name);
    if (found == nullptr)
      return no_such_object("",
                            "there is no " + std::string(to_string(call.kind)) + "/" + call.name);
    return config_document{call.name, found->document, replica_.state().revision()};
  }

  result<config_documents> list(const list_config_objects& call) {
    CUSTOS_CHECK(in_service());
    if (to_string(call.kind) == "unknown")
      return field_error(errc::invalid_argument, "kind", "expected a kind of configuration object");
    return documents_of(replica_.state(), call);
  }

  cluster_status cluster_now() {
    auto out = replica::status_of(replica_, links(), deps_.ticks());
    out.cluster_id = deps_.cluster_id;
    out.cluster_name = deps_.cluster_name;
    out.node = deps_.node;
    out.version = deps_.program_version;
    if (stopped_) {
      out.role = "out of service";
      out.problem = stopped_->why.message;
    }
    for (auto& member : out.members)
      if (member.id == out.id) {
        member.version = deps_.program_version;
        if (deps_.certificate_expires)
          member.certificate_expires = deps_.certificate_expires();
      }
    return out;
  }

  [[nodiscard]] std::vector<link::link_status> links() const {
    return deps_.link_status ? deps_.link_status() : std::vector<link::link_status>();
  }

  config_store_dependencies deps_;
  disk_actor_api disk_;
  std::shared_ptr<stored_log> log_; ///< used on the disk's thread
  replica::replica replica_;
  std::map<request_token, any_promise> waiting_;
  request_token last_token_ = 0;
  bool is_carry_out_due_ = false;
  std::optional<replica_failure> stopped_;
  raft::replica_id leader_seen_ = 0;
  raft::term_number term_seen_ = 0;
  std::vector<link::link_member> told_;
  std::map<std::string, replica::milliseconds> leaving_; ///< until when they keep their links
  std::vector<answer_to<drained>> handing_over_;
  replica::milliseconds hand_over_until_ = 0;
  replica::milliseconds look_at_links_at_ = 0;
};

template <caf::spawn_options Options>
result<config_store_api> spawn_with(caf::actor_system& system, config_store_dependencies given) {
  CUSTOS_TRY(const auto found, load_replica(*given.store));
  CUSTOS_TRY(auto state, load_state_of(*given.store, found));
  if (given.cell)
    given.cell->publish(state.snapshot());
  disk_actor_api disk = system.spawn<disk_actor, Options>();
  return config_store_api(system.spawn<config_store_actor, Options>(
      std::move(given), found, std::move(state), std::move(disk)));
}

} // namespace

result<config_store_api> spawn_config_store(caf::actor_system& system,
                                            config_store_dependencies given) {
  return spawn_with<caf::detached>(system, std::move(given));
}

result<config_store_api> spawn_config_store_scheduled(caf::actor_system& system,
                                                      config_store_dependencies given) {
  return spawn_with<caf::no_spawn_options>(system, std::move(given));
}

} // namespace custos::cluster
