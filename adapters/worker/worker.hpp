#pragma once
// Runs work that blocks, so that sockets and actors never wait for it. It is thread-safe.

#include "adapters/worker/admission.hpp"

#include <chrono>
#include <functional>

namespace custos {

class worker {
public:
  using job = std::function<void()>;

  /// With one thread, jobs run in the order in which they came. `calls_max` limits the jobs of
  /// try_post() and answer() that wait or run, and `subject` completes "waiting for" in a refusal.
  explicit worker(std::size_t threads, std::size_t calls_max = 0, std::string subject = {});
  ~worker();
  worker(const worker&) = delete;
  worker& operator=(const worker&) = delete;

  /// Queues a job that no caller can multiply. It is never refused.
  void post(job work);
  /// Does the same as post(), but runs the job at once if the caller is on one of the threads.
  void dispatch(job work);
  /// Queues a caller's job. Returns false if too many are waiting.
  [[nodiscard]] bool try_post(job work);
  /// Runs a job after a delay, unless the returned handle is destroyed first.
  [[nodiscard]] std::shared_ptr<void> after(std::chrono::milliseconds delay, job work);

  /// Runs `work` with a function that answers the caller, now or later. The call keeps its place in
  /// `limit` until then. If there is no place, `done` gets errc::overloaded at once.
  template <class T, class Work>
  void serve(admission& limit, std::function<void(result<T>)> done, Work work) {
    auto place = limit.try_enter();
    if (!place)
      return done(overloaded("too many calls are waiting for " + subject_));
    post([work = std::move(work), done = std::move(done), place] {
      work([done, place](result<T> outcome) { done(std::move(outcome)); });
    });
  }
  /// Answers with the result of `work`, or with errc::overloaded if too many calls are waiting.
  template <class T, class Work>
  void answer(std::function<void(result<T>)> done, Work work) {
    serve(calls_, std::move(done), [work = std::move(work)](const auto& reply) { reply(work()); });
  }

  /// Waits for the running jobs. Those that are queued, now or later, never run.
  void stop();
  /// Destroys the queued jobs and what they hold. Call it after stop().
  void clear();

private:
  class pool;
  const std::string subject_;
  admission calls_;
  const std::unique_ptr<pool> pool_;
};

} // namespace custos
