#pragma once
// One call to many members, as rules without a clock or a socket: who is called when, when somebody
// is tried again, and when the whole is done. Exactly one outcome a member, whatever happens:
// answers that come late or twice, or of an attempt that was given up, change nothing.
//
// Nobody waits for a member that is slow or dead. A call holds one of the places of the window, and
// gives it back when it has its answer or after place_held. Members that did not answer the last
// time (doubted) have a window of their own. So the whole takes about as long as the slowest member
// may take, however many of them there are.
//
// Answers that all come late have waited for each other, at a processor or in a network. More calls
// would make all of them miss their deadlines: meanwhile a call begins only when another has ended.
//
// Pure; not thread-safe. Work per event does not grow with the number of members.

#include "actors/coordinator/api/contract.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

namespace custos::coordinator {

struct fan_out_limits {
  std::size_t window = 64;
  std::size_t open_max = 1024; ///< calls in flight, with those that hold no place any more
  std::chrono::milliseconds place_held{250};
  std::chrono::milliseconds member{10000}; ///< from a member's first call to its outcome
  std::chrono::milliseconds whole{30000};
  /// A member that does not answer is called again, until `member` is over for it or since the
  /// beginning of the whole. For calls that may be repeated.
  bool insists = false;
  std::chrono::milliseconds pause_first{250}; ///< doubled each time, and between half and all of it
  std::chrono::milliseconds pause_max{2000};
};

class fan_out {
public:
  using time = std::chrono::steady_clock::time_point;
  struct target {
    std::string id;
    bool doubted = false;
  };
  struct attempt {
    std::size_t target = 0; ///< its index
    std::uint32_t number = 0;
    std::chrono::milliseconds timeout{0};
  };
  using observer = std::function<void(const target_outcome&)>;

  /// `random` gives numbers from 0 to 1; `settled` is told of each outcome as it comes.
  fan_out(std::vector<target> targets, const fan_out_limits& limits, std::function<double()> random,
          observer settled, time now);

  /// The calls to be made now; to be asked for after every event, and at next().
  std::vector<attempt> due(time now);
  [[nodiscard]] time next() const;
  /// `again`: after this failure it may be worth it.
  void answered(const attempt& a, target_outcome o, bool again, time now);
  /// Calls that have not begun are not made, nobody is tried again; those in flight are awaited.
  void cancel();

  [[nodiscard]] bool done() const { return open_ == 0; }
  /// All that are open did not answer at least once.
  [[nodiscard]] bool blocked() const { return open_ > 0 && fresh_ == 0; }
  /// By member, once done.
  target_outcomes take();

private:
  enum class phase : std::uint8_t { waiting, called, pausing, settled };
  struct state {
    phase at = phase::waiting;
    bool doubted = false;
    bool fresh = true; ///< never failed to answer
    bool holds_place = false;
    std::uint32_t attempts = 0;
    time called; ///< the last time
    time until;  ///< its time is over
  };
  struct event {
    time at;
    std::size_t target = 0;
    std::uint32_t attempt = 0;
    bool operator>(const event& other) const { return at > other.at; }
  };
  struct queue {
    std::deque<std::size_t> waiting;
    std::size_t held = 0; ///< places
  };
  struct jam {
    std::size_t calls_max = 0; ///< in flight
    time until;                ///< unless another late answer comes
  };

  queue& lane_of(std::size_t i) { return lanes_[states_[i].doubted ? 1 : 0]; }
  attempt call(std::size_t i, time now);
  void give_back_place(std::size_t i);
  void pace(const state& answering, time now);
  [[nodiscard]] bool has_room() const {
    return in_flight_ < (jam_ ? jam_->calls_max : limits_.open_max);
  }
  void no_longer_fresh(state& s) { fresh_ -= std::exchange(s.fresh, false) ? 1 : 0; }
  void settle(std::size_t i, const std::string& otherwise);
  void expire(time now);
  [[nodiscard]] std::chrono::milliseconds pause(std::uint32_t attempts) const;

  const fan_out_limits limits_;
  const std::function<double()> random_;
  const observer settled_;
  const time insist_until_;
  const time whole_;
  std::vector<state> states_;
  target_outcomes outcomes_;    ///< by index; of one that is open: the last failure
  queue lanes_[2];              ///< those doubted have the second
  std::deque<event> places_;    ///< when each is given back
  std::deque<event> deadlines_; ///< of members, in order
  std::priority_queue<event, std::vector<event>, std::greater<>> pauses_;
  std::size_t open_ = 0;      ///< without an outcome
  std::size_t fresh_ = 0;     ///< of them
  std::size_t in_flight_ = 0; ///< calls
  std::optional<jam> jam_;
  bool cancelled_ = false;
};

} // namespace custos::coordinator
