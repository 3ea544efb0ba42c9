#include "actors/coordinator/events/watch_actor.hpp"

namespace custos::coordinator {

namespace {

enum watch_timer : std::uint64_t { member_timer, announcement_timer };

class watch_actor : public caf::event_based_actor {
public:
  watch_actor(caf::actor_config& config, watch_dependencies given)
      : caf::event_based_actor(config), given_(std::move(given)),
        members_(given_.api->context(), given_.watching) {}
  const char* name() const override { return "watch"; }

  /// A timer that is not due yet keeps this object alive, but must not keep the stores open.
  void on_exit() override { given_ = {}; }

  caf::behavior make_behavior() override {
    set_down_handler([this](const caf::down_msg&) { quit(); });
    monitor(given_.owner);
    fire(announcement_timer);
    fire(member_timer);
    return {[this](tick due) { fire(due.id); }};
  }

private:
  /// An exception ends the process, which would otherwise go on without its events.
  void fire(std::uint64_t timer) noexcept {
    if (timer == announcement_timer)
      given_.announce();
    else
      members_.run();
    delayed_send(this, timer == announcement_timer ? announcement_interval : round_interval,
                 tick{timer});
  }

  watch_dependencies given_;
  member_watch members_;
};

} // namespace

void spawn_watch(caf::actor_system& system, watch_dependencies given) {
  system.spawn<watch_actor>(std::move(given));
}

} // namespace custos::coordinator
