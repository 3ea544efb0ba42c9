#pragma once
// Sends the coordinator's events to a URL, in their order, as JSON: {"events": [{"id", "event",
// "data"}]}. What is not taken is sent again after longer and longer pauses, for as long as it is
// kept (event_hub.hpp); an event "gap" tells the receiver that something was not.

#include "actors/coordinator/events/event_hub.hpp"
#include "adapters/http/http.hpp"
#include "messages/clock.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <chrono>
#include <memory>
#include <string>

namespace custos::runtime {

struct webhook_options {
  std::string url = {};         ///< empty: none
  std::string ca = {};          ///< PEM file: issuers of the receiver's certificate
  std::string secret_file = {}; ///< what events are signed with, in the first line
};

/// This is below the default limits of common receivers, such as the 100 kB of Express.
inline constexpr std::size_t webhook_body_bytes_max = std::size_t{64} << 10;

/// The events of a text as event_hub::read() gives it.
struct webhook_events {
  std::string body;      ///< empty: there are none
  std::string last_id;   ///< to go on behind
  std::size_t count = 0; ///< This does not include an event "gap".
};
/// Returns the first events that fit into `bytes_max`, and always at least one.
webhook_events webhook_events_of(std::string_view text,
                                 std::size_t bytes_max = webhook_body_bytes_max);

/// "t=TIME,v1=HEX": HMAC-SHA-256 over the time, a full stop and the body, so that a receiver can
/// refuse what is old.
std::string webhook_signature(const crypto::secret_bytes& secret, std::int64_t now,
                              std::string_view body);

/// Works by itself until the pool stops, which is before this or `events` end.
class webhook {
public:
  /// Errors name the option or the file.
  static result<std::unique_ptr<webhook>> start(http::io_pool& pool, const webhook_options& options,
                                                coordinator::event_hub& events, clock_source now);

private:
  webhook(http::io_pool& pool, coordinator::event_hub& events, clock_source now)
      : pool_(pool), events_(events), now_(std::move(now)) {}
  void look();
  void look_in(std::chrono::seconds pause);
  void post(webhook_events news);
  void answered(const webhook_events& sent, const result<http::response>& answer);

  http::io_pool& pool_;
  coordinator::event_hub& events_;
  const clock_source now_;
  std::shared_ptr<http::client> client_;
  std::string url_;
  crypto::secret_bytes secret_;
  // One thing after the other touches these: the timer, or the answer to what it sent.
  std::string last_id_;
  std::uint32_t failures_ = 0;                          ///< since the last delivery
  std::size_t body_bytes_max_ = webhook_body_bytes_max; ///< This shrinks with each answer 413.
  std::shared_ptr<void> timer_;
};

} // namespace custos::runtime
