#pragma once

#include "messages/error.hpp"

#include <atomic>
#include <memory>

namespace custos {

/// How many requests of a kind may be in flight; beyond it the gateway answers 503 at once instead
/// of letting a mailbox grow (CAF's mailboxes are unbounded).
class admission {
public:
  explicit admission(std::size_t in_flight_max) : max_(in_flight_max) {}

  /// Gives its place back when the last copy is gone.
  using permit = std::shared_ptr<void>;
  /// Empty when full.
  permit try_enter() {
    if (in_flight_.fetch_add(1, std::memory_order_relaxed) >= max_) {
      in_flight_.fetch_sub(1, std::memory_order_relaxed);
      refused_.fetch_add(1, std::memory_order_relaxed);
      return nullptr;
    }
    return {this, [](void* self) {
              static_cast<admission*>(self)->in_flight_.fetch_sub(1, std::memory_order_relaxed);
            }};
  }
  [[nodiscard]] std::size_t in_flight() const { return in_flight_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }

private:
  std::size_t max_;
  std::atomic<std::size_t> in_flight_{0};
  std::atomic<std::uint64_t> refused_{0};
};

/// What a caller is told for whom there is no place.
inline error overloaded(std::string message, std::uint32_t retry_after_s = 1) {
  auto out = make_error(errc::overloaded, std::move(message));
  out.retry_after_s = retry_after_s;
  return out;
}

} // namespace custos
