#pragma once
// Coroutines that belong to one object, such as an actor, and must not outlive it.

#include "adapters/async/async.hpp"

#include <exception>
#include <set>

namespace custos {

/// Owns the coroutines that are suspended in wait(). Their callbacks do not keep them alive, so
/// cancel() and the destructor destroy them at once, with their callers and all local variables.
/// Not thread-safe: the callbacks must be called in the owner's context, but may be dropped on any
/// thread and at any time.
class async_scope {
public:
  async_scope() = default;
  async_scope(const async_scope&) = delete;
  async_scope& operator=(const async_scope&) = delete;

  /// Passes a callback to `begin` and returns the value of its first call. Further calls do
  /// nothing, and neither does a call after the coroutine was cancelled.
  template <class T, class Begin>
  later<T> wait(Begin begin) {
    return called_back<T>([this, begin = std::move(begin)](std::function<void(T)> done) mutable {
      const auto kept = std::make_shared<std::function<void(T)>>(std::move(done));
      suspended_.insert(kept);
      std::move(begin)([this, weak = std::weak_ptr(kept)](T value) {
        if (const auto resume = weak.lock(); resume && suspended_.erase(resume) != 0)
          (*resume)(std::move(value));
      });
    });
  }

  /// Returns true if a coroutine is suspended here. One that is running does not count.
  [[nodiscard]] bool is_waiting() const { return !suspended_.empty(); }
  /// Destroys the suspended coroutines without resuming them.
  void cancel() { suspended_.clear(); }

private:
  std::set<std::shared_ptr<void>> suspended_;
};

/// Starts work that nobody awaits. Unlike start(), it does not discard an exception: that reaches
/// the code that started or resumed the work, as it would from a callback.
inline void start_unguarded(later<void> work) {
  boost::asio::co_spawn(inline_executor(), std::move(work), [](const std::exception_ptr& thrown) {
    if (thrown)
      std::rethrow_exception(thrown);
  });
}

/// Starts `work` with start_unguarded(), and passes its value to `done` unless it is cancelled.
template <class T, class Done>
void start(later<T> work, Done done) {
  const auto run = [](later<T> awaited, Done finish) -> later<void> {
    auto value = co_await std::move(awaited);
    finish(std::move(value));
  };
  start_unguarded(run(std::move(work), std::move(done)));
}

} // namespace custos
