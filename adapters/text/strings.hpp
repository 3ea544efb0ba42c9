#pragma once
// Small operations on strings. None of them depends on the locale.

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace custos::text {

constexpr char lower_case(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// Returns the text with A to Z in lower case. All other bytes stay as they are.
inline std::string lower_case(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), [](char c) { return lower_case(c); });
  return out;
}

/// Returns whether the text consists of exactly `digits` hexadecimal digits in lower case.
constexpr bool is_lower_hex(std::string_view text, std::size_t digits) {
  return text.size() == digits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

/// Returns the text without any of the `padding` characters at its start and its end.
constexpr std::string_view trimmed(std::string_view text, std::string_view padding) {
  text.remove_prefix(std::min(text.find_first_not_of(padding), text.size()));
  return text.substr(0, text.find_last_not_of(padding) + 1);
}

/// Returns the texts of the items with separators between them. Leading empty texts are left out.
template <class Items, class TextOf = std::identity>
std::string joined(const Items& items, std::string_view separator = ", ", TextOf text_of = {}) {
  std::string out;
  for (const auto& item : items)
    out.append(out.empty() ? "" : separator).append(std::invoke(text_of, item));
  return out;
}

/// Returns "host:port", with an IPv6 address in brackets as in a URL.
inline std::string host_and_port(const std::string& host, unsigned port) {
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

} // namespace custos::text
