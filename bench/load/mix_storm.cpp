#include "actors/host/agent/attempt_policy.hpp"
#include "bench/load/mix_hosts.hpp"

#include <random>

namespace custos::load {

namespace {

/// Boots: connects, attests, fetches the key of its disk. What fails is tried again as the real
/// agent does, and the wait is part of the time until the host has its key.
class booter : public host_user {
public:
  booter(client_thread& t, std::shared_ptr<host_world> w, std::size_t index, std::uint32_t seed,
         bool once)
      : host_user(t, std::move(w), index), jitter_(seed + index), once_(once) {}

  /// The host ran before and has its key's ciphertext.
  task<std::string> prepare() override {
    if (world->options.cold)
      co_return std::string();
    auto why = co_await self.attest();
    if (why.empty() && !world->options.provider.empty())
      why = co_await self.check_keys();
    if (once_)
      self.disconnect();
    co_return about("before the storm", why);
  }

  task<void> live(pace& p) override {
    pace_ = &p;
    if (once_) {
      co_await act(steady::now());
      if (world->options.cold) // There may be more hosts than this process can have open files.
        self.disconnect();
    } else
      co_await host_user::live(p);
  }

  task<void> act(steady::time_point due) override {
    if (world->options.update)
      if (!count(operation::attest, steady::now(), co_await self.update()))
        co_return;
    self.reboot();
    host::attempt_policy policy;
    for (;;) {
      const auto why = co_await boot();
      if (count(operation::boot, due, why))
        co_return;
      error e;
      e.code = errc::unavailable;
      const auto then = policy.failed(e, static_cast<std::uint8_t>(jitter_()));
      if (!co_await pace_->sleep_until(steady::now() + std::chrono::seconds(then.wait_s))) {
        thread.counts.failed(operation::boot, "not served until the end");
        co_return;
      }
    }
  }

private:
  task<std::string> boot() {
    if (!self.attested(unix_now()))
      if (auto why = co_await self.attest(); !why.empty())
        co_return why;
    if (world->options.provider.empty())
      co_return std::string();
    if (world->options.cold)
      co_return co_await self.generate();
    co_return co_await self.decrypt();
  }

  std::minstd_rand jitter_;
  pace* pace_ = nullptr;
  bool once_;
};

} // namespace

mix storm_mix(const run_options& run, host_options options, bool again) {
  const bool once = !again && !run.rate;
  auto out =
      mix_of<booter>("reboot-storm", operation::boot, run, std::move(options), run.seed, once);
  out.own_times = once;
  out.options["hosts boot"] = once ? "all at once" : "again and again";
  return out;
}

} // namespace custos::load
