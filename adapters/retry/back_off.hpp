#pragma once
// Exponential back-off. Callers count their own failures and supply the randomness.

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace custos::retry {

/// Returns the delay after `failures` consecutive failures: `first` after one (or none), twice as
/// long after each further one, and never more than `longest`. `Delay` is a number or a duration.
template <class Delay>
constexpr Delay back_off(std::uint32_t failures, Delay first, Delay longest) {
  auto delay = first;
  for (; failures > 1 && delay < longest; --failures)
    delay *= 2;
  return std::min(delay, longest);
}

/// Returns between half and all of `delay`, so that clients that failed together do not retry
/// together.
constexpr std::chrono::milliseconds jittered(std::chrono::milliseconds delay,
                                             std::uint64_t random) {
  const auto half = delay / 2;
  const auto choices = static_cast<std::uint64_t>((delay - half).count()) + 1;
  return half + std::chrono::milliseconds(static_cast<std::int64_t>(random % choices));
}

} // namespace custos::retry
