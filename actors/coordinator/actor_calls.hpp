#pragma once
// Decides where a coroutine of the coordinator continues, so that no route has to.
//
// A coroutine that starts on the coordinator actor always continues there. Every other coroutine is
// a read. It starts on a socket's thread, continues on the readers' threads, and must ask the actor
// for anything that is only on the disk.

#include "actors/coordinator/ports.hpp"
#include "adapters/worker/admission.hpp"

#include <type_traits>

namespace custos::coordinator {

/// Passes a callback to `begin` and returns the value that it is called with, on any thread. The
/// coroutine continues where it belongs.
template <class T, class Begin>
later<T> awaited(const coordinator_ports& ports, Begin begin) {
  return called_back<T>([&ports, begin = std::move(begin)](const auto& done) mutable {
    const auto* const resume = ports.actor.is_current() ? &ports.actor.resume : &ports.resume_read;
    begin([resume, done](T value) {
      (*resume)([done, kept = std::make_shared<T>(std::move(value))] { done(std::move(*kept)); });
    });
  });
}

/// Returns the error for a call that finds too many others waiting for the actor.
error actor_is_full();

namespace detail {

/// Runs `work` through `queue` and returns its result, or `refusal` if the queue is full.
template <class Result>
later<Result> run_queued(const coordinator_ports& ports, std::function<bool(job)> queue,
                         std::function<Result()> work, error refusal) {
  const auto begin = [&](const std::function<void(Result)>& done) {
    // The coroutine may end before `queue` returns, so the call must not use its variables.
    const auto put = queue;
    auto full = refusal;
    if (!put([&work, done] { done(work()); }))
      done(std::move(full));
  };
  co_return co_await awaited<Result>(ports, begin);
}

/// Returns the result of `work`, which runs on the actor.
template <class Result>
later<Result> run_on_actor(const coordinator_ports& ports, std::function<bool(job)> queue,
                           std::function<Result()> work) {
  if (ports.actor.is_current())
    co_return work();
  auto queued = run_queued(ports, std::move(queue), std::move(work), actor_is_full());
  co_return co_await std::move(queued);
}

} // namespace detail

/// Has the actor run `work`, and returns the result. Fails with errc::overloaded if too many calls
/// wait for the actor.
template <class Work>
auto ask_actor(const coordinator_ports& ports, Work work) {
  return detail::run_on_actor<std::invoke_result_t<Work>>(ports, ports.actor.begin,
                                                          std::move(work));
}

/// Does the same as ask_actor() for work that must not be refused.
template <class Work>
auto hand_to_actor(const coordinator_ports& ports, Work work) {
  const auto queue = [&ports](job one) {
    ports.actor.resume(std::move(one));
    return true;
  };
  return detail::run_on_actor<std::invoke_result_t<Work>>(ports, queue, std::move(work));
}

/// Returns the result of `work`, which hashes a password on one of the threads for that. Fails with
/// `refusal` if too many passwords are waiting.
template <class Work>
auto hash_password(const coordinator_ports& ports, Work work, error refusal) {
  return detail::run_queued<std::invoke_result_t<Work>>(ports, ports.access.compute,
                                                        std::move(work), std::move(refusal));
}

/// Returns the result of `work`, which changes the group of coordinators. That may take many
/// seconds, so it has a thread of its own. Fails with errc::overloaded if too many such changes are
/// waiting.
template <class Work>
auto change_group(const coordinator_ports& ports, Work work) {
  return detail::run_queued<std::invoke_result_t<Work>>(
      ports, ports.begin_in_group, std::move(work),
      overloaded("too many changes of the group of coordinators are waiting"));
}

/// Continues a change after the calls that are waiting for the actor now.
later<void> after_waiting_calls(const coordinator_ports& ports);

/// Starts a coroutine on the actor, where it then stays.
void start_on_actor(const coordinator_ports& ports, later<void> work);
/// Starts a coroutine as a read, even if the caller is on the actor.
void start_reading(const coordinator_ports& ports, later<void> work);

/// Calls the members of the order, and returns one outcome for each.
later<target_outcomes> call_members(const coordinator_ports& ports, fan_out_order order);
/// Returns a page of the coordinator's own audit log as JSON.
async<std::string> own_audit_records(const coordinator_ports& ports, audit::record_query query);
/// Returns the state of that log as JSON.
async<std::string> own_audit_state(const coordinator_ports& ports);

} // namespace custos::coordinator
