#pragma once
// Requests that fail at a deadline. CAF's own timeouts would keep a timer for each request even
// after its answer, and wake another thread to set it.

#include "messages/caf_error.hpp"
#include "messages/type_ids.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace custos {

/// Makes the requests of one actor, with one timer for all of them. It must be a member of that
/// actor, which must pass every `tick` to on_tick().
template <class Actor>
class timed_requests {
public:
  explicit timed_requests(Actor* self) : self_(self) {}

  /// Sends a request, and calls `done` in the actor's context with the answer, or with
  /// errc::timeout after `budget`. If the actor ends first, `done` is destroyed without a call.
  template <class Answer, class Handle, class Request>
  void ask(const Handle& target, std::chrono::milliseconds budget, Request request,
           std::function<void(result<Answer>)> done) {
    // Both handlers own the callback, and exactly one of them runs.
    const auto shared = std::make_shared<std::function<void(result<Answer>)>>(std::move(done));
    auto response = self_->request(target, caf::infinite, std::move(request));
    const auto due = watch(response.id(), budget);
    response.then(
        [this, due, shared](Answer& value) {
          deadlines_.erase(due);
          (*shared)(std::move(value));
        },
        [this, due, shared](const caf::error& e) {
          deadlines_.erase(due);
          (*shared)(from_caf(e));
        });
  }

  /// Fails the requests that are overdue, unless a later timer has replaced this one.
  void on_tick(const tick& timer) {
    if (timer.id != last_timer_)
      return;
    wakes_at_.reset();
    for (const auto now = self_->clock().now();
         !deadlines_.empty() && deadlines_.begin()->first <= now;
         deadlines_.erase(deadlines_.begin()))
      self_->eq_impl(deadlines_.begin()->second, self_->ctrl(), self_->context(),
                     caf::make_error(caf::sec::request_timeout));
    if (!deadlines_.empty())
      await_first_deadline();
  }

private:
  using deadline = std::pair<caf::actor_clock::time_point, caf::message_id>;

  deadline watch(caf::message_id response, std::chrono::milliseconds budget) {
    const auto added = deadlines_.emplace(self_->clock().now() + budget, response).first;
    if (!wakes_at_ || added->first < *wakes_at_)
      await_first_deadline();
    return *added;
  }

  void await_first_deadline() {
    const auto first = deadlines_.begin()->first;
    wakes_at_ = first;
    self_->scheduled_send(self_, first, tick{++last_timer_});
  }

  Actor* self_;
  std::set<deadline> deadlines_;
  std::optional<caf::actor_clock::time_point> wakes_at_;
  std::uint64_t last_timer_ = 0;
};

} // namespace custos
