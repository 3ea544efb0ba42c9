#pragma once
// Limits the length of a text that is kept or shown.

#include "adapters/text/text.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace custos::text {

/// Returns the first `bytes_max` bytes of the text at most, up to its first NUL or incomplete
/// character. "..." is appended if anything was left out.
inline std::string shortened(std::string_view whole, std::size_t bytes_max) {
  auto kept = whole.substr(0, bytes_max);
  kept = kept.substr(0, plain_bytes(kept));
  return std::string(kept) + (kept.size() < whole.size() ? "..." : "");
}

} // namespace custos::text
