#pragma once
// Numbers that requests give as text, and lists that are read page by page: ?after=NAME&limit=N.
// Pure.

#include "adapters/http/http.hpp"

#include <charconv>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace custos::gateway {

/// Decimal digits and nothing else.
template <std::unsigned_integral N>
std::optional<N> number_in(std::string_view text) {
  N out = 0;
  const auto* const end = text.data() + text.size();
  const auto [stop, failed] = std::from_chars(text.data(), end, out);
  return failed == std::errc{} && stop == end ? std::optional(out) : std::nullopt;
}

inline constexpr std::uint32_t objects_per_page_max = 10000;
/// Where only `after` is given.
inline constexpr std::uint32_t objects_per_page = 1000;

struct page_query {
  std::string after;             ///< only objects behind this name
  std::uint32_t objects_max = 0; ///< at least 1
};
/// Nothing if the request has neither parameter: the whole list is wanted, or its usual page.
/// `what`: for the error.
result<std::optional<page_query>> page_query_of(const http::request& request,
                                                std::uint32_t usual = objects_per_page,
                                                std::uint32_t most = objects_per_page_max,
                                                std::string_view what = "objects");

} // namespace custos::gateway
