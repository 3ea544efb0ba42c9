#include "bench/load/mix_hosts.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>
#include <random>

namespace custos::load {

namespace {

/// A real agent's client closes a connection that rested so long (http::client_options).
constexpr double idle_max_s = 20;

/// A host in its own time, which runs faster than ours.
class day_host : public host_user {
public:
  day_host(client_thread& t, std::shared_ptr<host_world> w, std::size_t index, std::uint32_t seed,
           day_options day, double faster)
      : host_user(t, std::move(w), index), random_(seed + index), day_(day), faster_(faster) {}

  task<std::string> prepare() override {
    auto why = co_await self.attest();
    life_s_ = self.host().token_expires() - unix_now();
    if (why.empty() && !world->options.provider.empty())
      why = co_await self.check_keys();
    self.disconnect();
    co_return about("before the day", why);
  }

  task<void> live(pace& p) override {
    began_ = steady::now();
    // The fleet is at work for long: tokens are of any age.
    renewal_s_ = std::uniform_real_distribution<double>(0, renewal_after())(random_);
    reboot_s_ = after(day_.reboots);
    mount_s_ = after(day_.mounts);
    double used_s = 0;
    for (;;) {
      const auto next_s = std::min({renewal_s_, reboot_s_, mount_s_});
      const auto due = began_ + ours(next_s);
      if (!co_await p.sleep_until(due))
        co_return;
      if (next_s - used_s > idle_max_s)
        self.disconnect();
      co_await happen(next_s, due);
      used_s = next_s;
    }
  }

  task<void> act(steady::time_point due) override {
    const bool good = count(operation::attest, due, co_await self.attest());
    renewal_s_ += good ? renewal_after() : host::back_off_s(1, jitter());
  }

private:
  task<void> happen(double now_s, steady::time_point due) {
    if (now_s == reboot_s_) {
      self.reboot();
      renewal_s_ = now_s;
      if (!world->options.provider.empty())
        mount_s_ = now_s; // the root file system
      reboot_s_ = now_s + after(day_.reboots);
    }
    if (now_s == renewal_s_)
      co_await act(due);
    if (now_s != mount_s_)
      co_return;
    if (!self.attested(unix_now())) { // asks again when there is a token
      mount_s_ = renewal_s_;
      co_return;
    }
    count(operation::key, due, co_await self.decrypt());
    mount_s_ = now_s + after(day_.mounts);
  }

  std::uint8_t jitter() { return static_cast<std::uint8_t>(random_()); }
  double renewal_after() {
    return static_cast<double>(std::max<std::int64_t>(host::refresh_at(0, life_s_, jitter()), 1));
  }
  /// Seconds to the next of what happens so often in the whole time.
  double after(double times) {
    const auto rate = times / (day_.hours * 3600);
    return rate > 0 ? std::exponential_distribution<double>(rate)(random_) : 1e12;
  }
  [[nodiscard]] steady::duration ours(double theirs_s) const {
    return std::chrono::duration_cast<steady::duration>(
        std::chrono::duration<double>(std::min(theirs_s / faster_, 1e6)));
  }

  std::minstd_rand random_;
  day_options day_;
  double faster_;
  std::int64_t life_s_ = 0; ///< of a token
  steady::time_point began_;
  double renewal_s_ = 0, reboot_s_ = 0, mount_s_ = 0; ///< from then, in the host's time
};

} // namespace

mix day_mix(const run_options& run, host_options options, day_options day) {
  if (options.provider.empty())
    day.mounts = 0;
  const auto faster = day.hours * 3600 / run.seconds;
  auto out =
      mix_of<day_host>("day", operation::attest, run, std::move(options), run.seed, day, faster);
  out.own_times = true;
  out.options["hours"] = std::to_string(day.hours);
  out.options["times faster"] = std::to_string(faster);
  return out;
}

} // namespace custos::load
