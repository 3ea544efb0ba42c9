#pragma once
// Work that waits for answers, written from top to bottom: Asio's coroutines.
//
// Thread rule: a coroutine begins on the thread that starts it and goes on where the answer that it
// awaited came, so it is never on two threads at once. What blocks that thread is forbidden there
// as in a callback.

#include "messages/error.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace custos {

/// Runs what it is given at once, on the thread that gives it.
struct inline_executor {
  template <class Work>
  void execute(Work&& work) const {
    std::forward<Work>(work)();
  }
  [[nodiscard]] inline_executor require(boost::asio::execution::blocking_t::never_t) const {
    return *this;
  }
  friend bool operator==(const inline_executor&, const inline_executor&) = default;
};

/// A value that is there later.
template <class T>
using later = boost::asio::awaitable<T, inline_executor>;

/// Work that ends with a value or an error.
template <class T = void>
using async = later<result<T>>;

/// Awaits what takes a callback: `begin` gets one, to be called once, on any thread. If it is
/// dropped instead, the coroutine ends here, unheard.
template <class T, class Begin>
later<T> called_back(Begin begin) {
  using token = boost::asio::use_awaitable_t<inline_executor>;
  return boost::asio::async_initiate<const token, void(T)>(
      [](auto handler, Begin start_it) {
        const auto kept = std::make_shared<decltype(handler)>(std::move(handler));
        start_it([kept](T value) { std::move (*kept)(std::move(value)); });
      },
      token(), std::move(begin));
}

/// Starts work that nobody awaits.
inline void start(later<void> work) {
  boost::asio::co_spawn(inline_executor(), std::move(work), boost::asio::detached);
}

/// All at once; the values in the order of the work.
template <class T>
later<std::vector<T>> together(std::vector<later<T>> all) {
  struct state {
    std::vector<later<T>> work;
    std::mutex mutex;
    std::vector<std::optional<T>> values;
    std::size_t missing = 0;
    std::function<void(std::vector<T>)> done;
  };
  if (all.empty())
    co_return std::vector<T>();
  auto shared = std::make_shared<state>();
  shared->values.resize(all.size());
  shared->missing = all.size();
  shared->work = std::move(all);
  co_return co_await called_back<std::vector<T>>([&shared](auto done) {
    // The state owns this coroutine now. If the coroutine owned the state as well, neither would be
    // released when a piece of work is dropped.
    const auto s = std::move(shared);
    s->done = std::move(done);
    // A function of its own arguments: they live as long as the coroutine.
    const auto one = [](std::shared_ptr<state> of, std::size_t i) -> later<void> {
      auto value = co_await std::move(of->work[i]);
      {
        const std::lock_guard guard(of->mutex);
        of->values[i] = std::move(value);
        if (--of->missing > 0)
          co_return;
      }
      std::vector<T> out;
      for (auto& v : of->values)
        out.push_back(*std::move(v));
      of->done(std::move(out));
    };
    for (std::size_t i = 0; i < s->work.size(); ++i)
      start(one(s, i));
  });
}

} // namespace custos

/// CUSTOS_TRY and CUSTOS_CHECK of a coroutine.
#define CUSTOS_CO_TRY(var, ...)                                                                    \
  auto CUSTOS_CONCAT(try_, __LINE__) = (__VA_ARGS__);                                              \
  if (!CUSTOS_CONCAT(try_, __LINE__))                                                              \
    co_return std::move(CUSTOS_CONCAT(try_, __LINE__)).failure();                                  \
  var = *std::move(CUSTOS_CONCAT(try_, __LINE__))
#define CUSTOS_CO_CHECK(...)                                                                       \
  do {                                                                                             \
    auto try_status_ = (__VA_ARGS__);                                                              \
    if (!try_status_)                                                                              \
      co_return std::move(try_status_).failure();                                                  \
  } while (false)
