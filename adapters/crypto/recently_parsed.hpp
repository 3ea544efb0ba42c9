#pragma once
// Remembers a few public keys and certificates by their bytes. OpenSSL is slow to check them,
// and a refused host sends the same ones at each attempt.

#include "adapters/crypto/crypto.hpp"

#include <algorithm>
#include <array>
#include <mutex>

namespace custos::crypto::internal {

/// Returns the result of `parse`, or that of an earlier call from the same place with the same
/// `input`. Failures are not remembered. T must be immutable and hold no secret. Thread-safe.
template <class T, class Parse>
result<T> recently_parsed(byte_view input, Parse parse) {
  constexpr std::size_t slot_count = 64;
  struct slot {
    std::mutex mutex;
    bytes input;
    T value;
  };
  // This is never destroyed, because OpenSSL may have shut down by then.
  static auto& slots = *new std::array<slot, slot_count>();
  auto& found = slots.at(std::hash<std::string_view>()(as_text(input)) % slot_count);
  if (const std::lock_guard guard(found.mutex);
      found.value && std::ranges::equal(found.input, input))
    return found.value;
  CUSTOS_TRY(T value, parse());
  const std::lock_guard guard(found.mutex);
  found.input = to_bytes(input);
  found.value = value;
  return value;
}

} // namespace custos::crypto::internal
