#pragma once
// From Asio threads to actors and back: a request becomes a message, the answer a call of `done`.
// `done` runs on an actor thread and must only hand over (http::responder posts to the connection's
// strand itself). Each call has a budget: a lost answer becomes errc::timeout.

#include "adapters/worker/admission.hpp"
#include "messages/caf_error.hpp"
#include "messages/interfaces.hpp"
#include "messages/timed_requests.hpp"

#include <atomic>
#include <caf/all.hpp>
#include <chrono>
#include <functional>
#include <vector>

namespace custos::runtime {

/// Makes requests and ends them at their deadlines.
class bridge_actor : public caf::event_based_actor {
public:
  explicit bridge_actor(caf::actor_config& config) : caf::event_based_actor(config) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "bridge"; }
  caf::behavior make_behavior() override;

  timed_requests<caf::event_based_actor> requests{this};
};

class bridge {
public:
  /// Spawns `width` bridge actors; calls are spread over them.
  bridge(caf::actor_system& system, unsigned width);
  ~bridge();
  bridge(const bridge&) = delete;
  bridge& operator=(const bridge&) = delete;

  template <class Out, class Handle, class Message>
  void ask(const Handle& target, std::chrono::milliseconds budget, Message message,
           std::function<void(result<Out>)> done) {
    auto run = [target, budget, message = std::move(message),
                done = std::move(done)](caf::event_based_actor* self) mutable {
      static_cast<bridge_actor*>(self)->requests.ask<Out>(target, budget, std::move(message),
                                                          std::move(done));
    };
    post(std::make_shared<std::function<void(caf::event_based_actor*)>>(std::move(run)));
  }

  /// Runs `work` on one of the bridge's actors; it must not block for long.
  void run(std::function<void()> work) {
    post(std::make_shared<std::function<void(caf::event_based_actor*)>>(
        [work = std::move(work)](caf::event_based_actor*) { work(); }));
  }

  /// No further calls; the bridge actors end. Callbacks of calls still in hand are destroyed
  /// without having run.
  void stop();
  /// Blocks until they have ended, after stop(): then no callback runs any more, and what callbacks
  /// look at may be taken apart.
  void wait();

private:
  void post(std::shared_ptr<std::function<void(caf::event_based_actor*)>> run);

  std::vector<caf::actor> actors_;
  std::atomic<std::size_t> next_{0};
};

} // namespace custos::runtime
