#include "runtime/server/bridge.hpp"

namespace custos::runtime {

caf::behavior bridge_actor::make_behavior() {
  return {[this](const deferred_call& call) { (*call.run)(this); },
          [this](const tick& timer) { requests.on_tick(timer); }};
}

bridge::bridge(caf::actor_system& system, unsigned width) {
  actors_.reserve(width);
  for (unsigned i = 0; i < width; ++i)
    actors_.push_back(system.spawn<bridge_actor>());
}

bridge::~bridge() {
  stop();
}

void bridge::stop() {
  for (auto& a : actors_)
    caf::anon_send_exit(a, caf::exit_reason::user_shutdown);
}

void bridge::wait() {
  if (actors_.empty())
    return;
  caf::scoped_actor self(actors_.front().home_system());
  for (const auto& a : actors_)
    self->wait_for(a);
}

void bridge::post(std::shared_ptr<std::function<void(caf::event_based_actor*)>> run) {
  const auto i = next_.fetch_add(1, std::memory_order_relaxed) % actors_.size();
  caf::anon_send(actors_[i], deferred_call{std::move(run)});
}

} // namespace custos::runtime
