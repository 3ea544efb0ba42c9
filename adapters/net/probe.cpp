#include "adapters/net/probe.hpp"

#include "adapters/net/connect_race.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>

namespace custos::net {

namespace {

using probe_race = connect_race<asio::any_io_executor>;

struct running_probe {
  asio::steady_timer timer;
  std::function<void(error_code)> done;
  std::weak_ptr<probe_race> race = {};

  void finish(error_code failed) {
    if (!done)
      return;
    timer.cancel();
    if (const auto running = race.lock())
      running->cancel();
    std::exchange(done, nullptr)(failed == asio::error::connection_refused ? error_code() : failed);
  }
};

} // namespace

void probe(const asio::any_io_executor& on, const std::string& host, std::uint16_t port,
           std::chrono::milliseconds timeout, std::function<void(error_code)> done) {
  const asio::any_io_executor strand = asio::make_strand(on);
  const auto self = std::make_shared<running_probe>(
      running_probe{asio::steady_timer(strand, timeout), std::move(done)});
  self->timer.async_wait([self](error_code) { self->finish(asio::error::timed_out); });
  look_up(strand, host, [self, strand, port](error_code failed, const addresses& found) {
    if (failed || !self->done)
      return self->finish(failed);
    self->race = probe_race::start(
        strand, found, port,
        [self](error_code outcome, const probe_race::socket&) { self->finish(outcome); });
  });
}

} // namespace custos::net
