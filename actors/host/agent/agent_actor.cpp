#include "actors/host/agent/agent_actor.hpp"

#include "actors/host/awaiting_actor.hpp"

namespace custos::host {

namespace {

/// Linux lets a TPM take 300 s for one key; the agent may need two.
constexpr std::chrono::seconds tpm_budget{600};

class agent_actor : public host_agent_api::base {
public:
  agent_actor(caf::actor_config& config, const agent_dependencies& given)
      : host_agent_api::base(config), core_(given, make_ports(given.tpm)) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "host_agent"; }

  /// A promise that is kept would keep this actor, too.
  void on_exit() override { core_.stop(); }

  host_agent_api::behavior_type make_behavior() override {
    core_.restore();
    return {
        [this](apply_host_services& a) { return to_caf(core_.apply(std::move(a))); },
        [this](const clear_host_services&) { return to_caf(core_.clear()); },
        [this](const get_host_status&) { return core_.status(); },
        [this](const attest_now&) { return respond(this, core_.attest()); },
        [this](announce_boot& a) { return respond(this, core_.announce(std::move(a.next))); },
        [this](const request_key& r) { return respond(this, core_.get_key(r)); },
        [this](call_key_service& c) { return respond(this, core_.call_service(std::move(c))); },
        [this](const tick& t) { core_.on_timer(t.id); },
        [](const deferred_call& call) { (*call.run)(nullptr); },
    };
  }

private:
  static deferred_call to_call(std::function<void()> go_on) {
    return {std::make_shared<std::function<void(caf::event_based_actor*)>>(
        [go_on = std::move(go_on)](caf::event_based_actor*) { go_on(); })};
  }

  template <class Message, class Answer>
  agent_core::tpm_port<Message, Answer> port_to(const tpm_api& tpm) {
    return [this, tpm](Message message, agent_core::reply<Answer> done) {
      start(ask<Answer>(this, tpm, tpm_budget, std::move(message)), [done](result<Answer> answer) {
        if (!answer && answer.failure().code == errc::timeout)
          answer.failure().message = "the TPM did not answer within " +
                                     std::to_string(tpm_budget.count()) +
                                     " s; a key that it still makes is there for the next attempt";
        done(std::move(answer));
      });
    };
  }

  agent_core::ports make_ports(const tpm_api& tpm) {
    agent_core::ports out;
    // From the client's threads into this actor, if it is still there.
    out.run = [self = caf::weak_actor_ptr(ctrl())](std::function<void()> go_on) {
      if (auto strong = caf::actor_cast<caf::strong_actor_ptr>(self))
        caf::anon_send(caf::actor_cast<caf::actor>(strong), to_call(std::move(go_on)));
    };
    out.run_after = [this](std::chrono::milliseconds delay, std::function<void()> go_on) {
      delayed_send(this, delay, to_call(std::move(go_on)));
    };
    out.now = [this] { return clock().now(); };
    out.identify = port_to<get_tpm_identity, tpm_identity>(tpm);
    out.activate = port_to<activate_credential, credential_activated>(tpm);
    out.quote = port_to<make_quote, quote_made>(tpm);
    out.set_timer = [this](std::chrono::seconds delay, std::uint64_t id) {
      delayed_send(this, delay, tick{id});
    };
    return out;
  }

  agent_core core_;
};

} // namespace

host_agent_api spawn_agent(caf::actor_system& system, agent_dependencies given) {
  return system.spawn<agent_actor>(std::move(given));
}

} // namespace custos::host
