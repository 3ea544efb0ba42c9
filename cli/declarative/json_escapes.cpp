#include "cli/declarative/json_escapes.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/member.hpp"
#include "adapters/octets/octets.hpp"

#include <charconv>

namespace custos::declarative {

namespace {

constexpr std::size_t unit_escape_chars = 6;
constexpr std::uint32_t high_surrogates = 0xD800, low_surrogates = 0xDC00, surrogate_mask = 0xFC00;

/// Returns the value of a leading \uXXXX, or 0.
std::uint32_t escaped_unit(std::string_view text) {
  std::uint32_t out = 0;
  if (text.starts_with("\\u") && text.size() >= unit_escape_chars)
    std::from_chars(text.data() + 2, text.data() + unit_escape_chars, out, 16);
  return out;
}

} // namespace

std::string with_yaml_escapes(std::string_view text) {
  // In YAML, a backslash outside double quotes is no escape.
  if (text.find("\\u") == std::string_view::npos || !json::parsed_object(text))
    return std::string(text);
  std::string out;
  while (!text.empty()) {
    const auto high = escaped_unit(text);
    const auto low = high == 0 ? 0 : escaped_unit(text.substr(unit_escape_chars));
    if ((high & surrogate_mask) == high_surrogates && (low & surrogate_mask) == low_surrogates) {
      const std::uint64_t character =
          0x10000 + ((high - high_surrogates) << 10U) + (low - low_surrogates);
      out += "\\U" + crypto::hex(encode_number<4>(character));
      text.remove_prefix(2 * unit_escape_chars);
    } else {
      const std::size_t size = text.front() == '\\' ? 2 : 1;
      out += text.substr(0, size);
      text.remove_prefix(size);
    }
  }
  return out;
}

} // namespace custos::declarative
