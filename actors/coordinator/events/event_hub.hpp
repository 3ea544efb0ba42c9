#pragma once
// What happens at the coordinator, told to whoever listens: server-sent events (WHATWG HTML, 9.2).
// The latest are kept, so that a reader who was away goes on where it was. Thread-safe, never
// blocks for long.

#include "adapters/http/body_stream.hpp"
#include "adapters/http/http.hpp"
#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

inline constexpr std::size_t event_readers_max = 64;
inline constexpr std::size_t events_kept_max = 4096;
inline constexpr std::size_t events_kept_bytes_max = 4U << 20U;
/// A reader behind whom more waits is cut off; it comes back with the id of what it saw last.
inline constexpr std::size_t event_reader_bytes_max = 1U << 20U;

class event_hub {
public:
  /// `epoch` tells this run of the process from others: ids are "EPOCH-N".
  explicit event_hub(std::int64_t epoch) : epoch_(std::to_string(epoch)) {}

  /// `type` is a word of ours: "task", "member", "health", "verdict", "certificate".
  void publish(std::string_view type, const boost::json::object& data);

  /// What came behind the event of that id; empty: nothing of the past, or (without `follow`)
  /// everything kept. With `follow` the answer goes on as events come. If something behind the id
  /// is not there any more, an event "gap" comes first. Errors: invalid_argument, overloaded.
  ///
  /// `has_access` is called before each later event and heartbeat, and the stream ends when it
  /// returns false. It runs under the hub's lock and must not publish.
  result<http::response> read(
      std::string_view last_id, bool follow,
      std::function<bool()> has_access = [] { return true; });

  /// Shows readers that we are there, and finds those who are not. Every 15 seconds.
  void beat();
  /// Ends every stream, and begins none any more.
  void close();
  [[nodiscard]] std::size_t readers() const;

private:
  struct kept {
    std::uint64_t number = 0;
    std::string text;
  };
  struct subscriber {
    std::shared_ptr<http::body_stream> stream;
    std::function<bool()> has_access;
  };
  [[nodiscard]] result<std::string> past(std::string_view last_id, bool follow) const;
  void tell(std::string_view text);

  const std::string epoch_;
  mutable std::mutex mutex_;
  std::uint64_t last_ = 0;
  std::deque<kept> events_;
  std::size_t bytes_ = 0;
  bool closed_ = false;
  std::vector<subscriber> readers_;
};

} // namespace custos::coordinator
