#include "actors/coordinator/coordinator_actor.hpp"

#include "actors/coordinator/events/watch_actor.hpp"

namespace custos::coordinator {

namespace {

/// The address of the coordinator actor that runs on this thread now, or null.
thread_local const actor_address* current_coordinator = nullptr; // NOLINT

template <class Message>
void send_to_coordinator(const caf::weak_actor_ptr& to, Message message) {
  if (const auto actor = caf::actor_cast<caf::strong_actor_ptr>(to))
    caf::anon_send(caf::actor_cast<coordinator_actor_api>(actor), std::move(message));
}

} // namespace

bool actor_address::is_current() const {
  return current_coordinator == this;
}

class coordinator_actor : public coordinator_actor_api::base {
public:
  coordinator_actor(caf::actor_config& config, std::shared_ptr<const coordinator_api> api,
                    coordinator_dependencies given)
      : coordinator_actor_api::base(config), api_(std::move(api)),
        address_(std::move(given.address)), rounds_(api_->context()),
        watching_(std::move(given.watching)), each_round_(std::move(given.each_round)),
        announce_(std::move(given.announce)) {}
  const char* name() const override { return "coordinator"; }

  /// Timers that are not due yet keep this object alive, but must not keep the stores open.
  void on_exit() override { api_.reset(); }

  behavior_type make_behavior() override {
    return {
        [this](start_coordinator) {
          run([this] {
            api_->resume();
            spawn_watch(system(), {api_, watching_, announce_, caf::actor_cast<caf::actor>(this)});
            run_round();
          });
          return coordinator_started{};
        },
        [this](begin_call& m) { run(m.run); }, [this](resume_call& m) { run(m.run); },
        [this](tick) { run([this] { run_round(); }); }};
  }

private:
  /// An exception ends the process. CAF would end only this actor, and no standby would take over.
  void run(const job& work) noexcept {
    if (address_->is_closed_)
      return;
    current_coordinator = address_.get();
    work();
    current_coordinator = nullptr;
  }

  void run_round() {
    rounds_.run();
    each_round_(api_->context());
    delayed_send(this, round_interval, tick{});
  }

  std::shared_ptr<const coordinator_api> api_;
  std::shared_ptr<actor_address> address_;
  rounds rounds_;
  audience watching_;
  std::function<void(const rooms&)> each_round_;
  std::function<void()> announce_;
};

running_coordinator::running_coordinator(caf::actor_system& system,
                                         coordinator_dependencies given) {
  const auto at = given.address;
  auto ports = std::move(given.ports);
  ports.actor.is_current = [at] { return at->is_current(); };
  ports.actor.resume = [at](job work) {
    send_to_coordinator(at->actor_, resume_call{std::move(work)});
  };
  ports.actor.begin = [at](job work) {
    auto place = at->places_.try_enter();
    if (!place)
      return false;
    send_to_coordinator(at->actor_, begin_call{std::move(work), std::move(place)});
    return true;
  };
  // A read spawns its fan-out itself, because the actor may be waiting for the disk.
  ports.fan_out = [&system, at, targets_of = given.targets_of, limits_of = given.limits_of](
                      fan_out_order order, std::function<void(target_outcomes)> done) {
    fan_out_call f;
    f.owner = caf::actor_cast<caf::actor>(caf::actor_cast<caf::strong_actor_ptr>(at->actor_));
    if (!f.owner || at->is_closed_)
      return;
    f.limits = limits_of(order);
    f.targets = targets_of(order.to);
    f.call = std::move(order.call);
    f.run = std::move(order.run);
    f.settled = std::move(order.settled);
    spawn_fan_out(system, std::move(f), std::move(done));
  };
  api = std::make_shared<const coordinator_api>(std::move(ports));
  if (given.has_own_thread)
    actor = system.spawn<coordinator_actor, caf::detached>(api, std::move(given));
  else
    actor = system.spawn<coordinator_actor>(api, std::move(given));
  at->actor_ = caf::actor_cast<caf::weak_actor_ptr>(actor);
}

} // namespace custos::coordinator
