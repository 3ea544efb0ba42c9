#include "actors/coordinator/fan_out/fan_out.hpp"

#include "adapters/retry/back_off.hpp"

#include <algorithm>
#include <cassert>
#include <numeric>

namespace custos::coordinator {

namespace {

/// A call's own timeout says more than ours: it comes first.
constexpr std::chrono::milliseconds grace{1000};
/// An answer that took longer is late.
constexpr std::chrono::milliseconds in_good_time{1000};

std::chrono::milliseconds between(fan_out::time from, fan_out::time to) {
  return std::max(std::chrono::duration_cast<std::chrono::milliseconds>(to - from),
                  std::chrono::milliseconds(1));
}

} // namespace

fan_out::fan_out(std::vector<target> targets, const fan_out_limits& limits,
                 std::function<double()> random, observer settled, time now)
    : limits_(limits), random_(std::move(random)), settled_(std::move(settled)),
      insist_until_(now + limits.member), whole_(now + limits.whole), states_(targets.size()),
      open_(targets.size()), fresh_(targets.size()) {
  outcomes_.reserve(targets.size());
  for (std::size_t i = 0; i < targets.size(); ++i) {
    states_[i].doubted = targets[i].doubted;
    lane_of(i).waiting.push_back(i);
    outcomes_.push_back({std::move(targets[i].id), false, 0, "", ""});
  }
}

std::vector<fan_out::attempt> fan_out::due(time now) {
  expire(now);
  std::vector<attempt> out;
  while (!pauses_.empty() && pauses_.top().at <= now && has_room()) {
    const auto i = pauses_.top().target;
    pauses_.pop();
    if (states_[i].at == phase::pausing)
      out.push_back(call(i, now));
  }
  for (auto& lane : lanes_)
    while (!lane.waiting.empty() && lane.held < limits_.window && has_room()) {
      const auto i = lane.waiting.front();
      lane.waiting.pop_front();
      auto& s = states_[i];
      s.until = std::min(now + limits_.member, whole_);
      s.holds_place = true;
      ++lane.held;
      out.push_back(call(i, now));
      places_.push_back({now + limits_.place_held, i, s.attempts});
      deadlines_.push_back({s.until + grace, i, 0});
    }
  return out;
}

fan_out::attempt fan_out::call(std::size_t i, time now) {
  auto& s = states_[i];
  s.at = phase::called;
  s.called = now;
  ++s.attempts;
  ++in_flight_;
  return {i, s.attempts, between(now, s.until)};
}

/// What is over by now.
void fan_out::expire(time now) {
  if (jam_ && jam_->until <= now)
    jam_.reset();
  while (!places_.empty() &&
         (places_.front().at <= now || !states_[places_.front().target].holds_place)) {
    give_back_place(places_.front().target);
    places_.pop_front();
  }
  while (!deadlines_.empty() && (deadlines_.front().at <= now ||
                                 states_[deadlines_.front().target].at == phase::settled)) {
    settle(deadlines_.front().target, "no answer in time");
    deadlines_.pop_front();
  }
  if (now < whole_)
    return;
  for (std::size_t i = 0; i < states_.size(); ++i)
    settle(i, "no answer within the deadline of the whole call");
  for (auto& lane : lanes_)
    lane.waiting.clear();
}

fan_out::time fan_out::next() const {
  auto first = jam_ ? std::min(whole_, jam_->until) : whole_;
  if (!deadlines_.empty())
    first = std::min(first, deadlines_.front().at);
  if (!pauses_.empty() && has_room())
    first = std::min(first, pauses_.top().at);
  if (!places_.empty() && !(lanes_[0].waiting.empty() && lanes_[1].waiting.empty()))
    first = std::min(first, places_.front().at);
  return first;
}

void fan_out::answered(const attempt& a, target_outcome o, bool again, time now) {
  assert(a.target < states_.size());
  auto& s = states_[a.target];
  if (s.at != phase::called || s.attempts != a.number)
    return;
  if (o.status != 0)
    pace(s, now);
  again = again && !o.ok;
  o.target = std::move(outcomes_[a.target].target);
  outcomes_[a.target] = std::move(o);
  const auto then = now + pause(s.attempts);
  if (!again || !limits_.insists || cancelled_ || then >= std::min(s.until, insist_until_))
    return settle(a.target, "");
  --in_flight_;
  no_longer_fresh(s);
  s.at = phase::pausing;
  give_back_place(a.target);
  pauses_.push({then, a.target, s.attempts});
}

/// One answer in good time shows that the late ones were slow by themselves.
void fan_out::pace(const state& answering, time now) {
  if (now - answering.called <= in_good_time)
    return jam_.reset();
  const auto calls = std::min(std::max(in_flight_, limits_.window), limits_.open_max);
  jam_ = jam{jam_ ? jam_->calls_max : calls, now + in_good_time};
}

void fan_out::cancel() {
  if (cancelled_)
    return;
  cancelled_ = true;
  for (std::size_t i = 0; i < states_.size(); ++i)
    if (states_[i].at == phase::waiting || states_[i].at == phase::pausing)
      settle(i, "not asked: the task was cancelled");
  for (auto& lane : lanes_)
    lane.waiting.clear();
}

target_outcomes fan_out::take() {
  // Each is moved once: that costs more than comparing it.
  std::vector<std::size_t> order(outcomes_.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {},
                    [this](std::size_t i) -> const std::string& { return outcomes_[i].target; });
  target_outcomes out;
  out.reserve(order.size());
  for (const auto i : order)
    out.push_back(std::move(outcomes_[i]));
  outcomes_.clear();
  return out;
}

void fan_out::give_back_place(std::size_t i) {
  if (std::exchange(states_[i].holds_place, false))
    --lane_of(i).held;
}

/// `otherwise`: why there is no outcome, if nothing was said before.
void fan_out::settle(std::size_t i, const std::string& otherwise) {
  auto& s = states_[i];
  if (s.at == phase::settled)
    return;
  if (s.at == phase::called)
    --in_flight_;
  no_longer_fresh(s);
  give_back_place(i);
  s.at = phase::settled;
  --open_;
  auto& o = outcomes_[i];
  if (!o.ok && o.message.empty())
    o.message = otherwise;
  settled_(o);
}

std::chrono::milliseconds fan_out::pause(std::uint32_t attempts) const {
  const auto full = retry::back_off(attempts, limits_.pause_first, limits_.pause_max);
  return full / 2 + std::chrono::milliseconds(static_cast<std::int64_t>(
                        random_() * static_cast<double>(full.count()) / 2));
}

} // namespace custos::coordinator
