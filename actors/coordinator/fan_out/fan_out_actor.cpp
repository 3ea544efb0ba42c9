#include "actors/coordinator/fan_out/fan_out_actor.hpp"

#include <random>

namespace custos::coordinator {

namespace {

/// Whether a member may say something else the next time.
bool may_pass(const error& e) {
  return e.code == errc::unavailable || e.code == errc::timeout || e.code == errc::io_failure;
}

class fan_out_actor : public caf::event_based_actor {
public:
  fan_out_actor(caf::actor_config& config, fan_out_call call,
                std::function<void(target_outcomes)> on_done)
      : caf::event_based_actor(config), call_(std::move(call)), done_(std::move(on_done)),
        rules_(targets_of(call_), call_.limits, random_source(), std::move(call_.settled),
               clock().now()) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "fan_out"; }

  void on_exit() override {
    // Messages to come hold this actor until they are due; the call may be secret.
    done_ = nullptr;
    call_ = {};
  }

  caf::behavior make_behavior() override {
    if (call_.owner) {
      set_down_handler([this](const caf::down_msg&) { quit(); });
      monitor(call_.owner);
    }
    if (call_.run)
      call_.run->when_cancelled([self = caf::weak_actor_ptr(ctrl())] {
        if (const auto strong = caf::actor_cast<caf::strong_actor_ptr>(self))
          caf::anon_send(caf::actor_cast<caf::actor>(strong), drain{});
      });
    turn();
    if (!done_) // nobody was to be asked
      return {};
    return {[this](const tick&) {
              armed_ = fan_out::time::max();
              turn();
            },
            [this](member_answered& m) { answered(m); },
            [this](const drain&) {
              rules_.cancel();
              turn();
            }};
  }

private:
  static std::vector<fan_out::target> targets_of(const fan_out_call& call) {
    std::vector<fan_out::target> out;
    out.reserve(call.targets.size());
    for (const auto& t : call.targets)
      out.push_back({t.id, t.doubted});
    return out;
  }

  /// Only spreads calls in time.
  static std::function<double()> random_source() {
    return [engine = std::minstd_rand(std::random_device()())]() mutable {
      return std::uniform_real_distribution<double>()(engine);
    };
  }

  void turn() {
    if (!done_)
      return;
    for (const auto& a : rules_.due(clock().now()))
      ask(a);
    if (call_.run)
      call_.run->set_blocked(rules_.blocked());
    if (rules_.done())
      return finish();
    const auto next = rules_.next();
    if (next >= armed_)
      return;
    armed_ = next;
    delayed_send(this, next - clock().now(), tick{});
  }

  void ask(const fan_out::attempt& a) {
    auto call = *call_.call;
    call.timeout = a.timeout;
    // A weak handle: a call in flight must not keep this alive.
    const caf::weak_actor_ptr self = ctrl();
    call_.targets[a.target].client(std::move(call), [self, a](result<http::response> r) {
      member_answered m{a.target, a.number, r ? r->status : 0, {}, {}};
      if (r)
        m.body = std::move(r->body);
      else
        m.failure = std::move(r.failure());
      if (const auto strong = caf::actor_cast<caf::strong_actor_ptr>(self))
        caf::anon_send(caf::actor_cast<caf::actor>(strong), std::move(m));
    });
  }

  void answered(member_answered& m) {
    if (!done_)
      return;
    const fan_out::attempt a{m.target, m.attempt, {}};
    const auto now = clock().now();
    if (m.failure) {
      rules_.answered(a, {"", false, 0, "", m.failure->message}, may_pass(*m.failure), now);
    } else {
      target_outcome o{"", m.status >= 200 && m.status < 300, m.status, std::move(m.body), ""};
      if (!o.ok) {
        http::response r;
        r.status = o.status;
        r.body = o.body;
        o.message = http::error_of(r).message;
      }
      rules_.answered(a, std::move(o), m.status == 503, now);
    }
    turn();
  }

  void finish() {
    std::exchange(done_, nullptr)(rules_.take());
    quit();
  }

  fan_out_call call_;
  std::function<void(target_outcomes)> done_;
  fan_out rules_;
  fan_out::time armed_ = fan_out::time::max(); ///< the next tick
};

} // namespace

void spawn_fan_out(caf::actor_system& system, fan_out_call call,
                   std::function<void(target_outcomes)> done) {
  system.spawn<fan_out_actor>(std::move(call), std::move(done));
}

} // namespace custos::coordinator
