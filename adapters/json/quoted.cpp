#include "adapters/json/quoted.hpp"

#include "adapters/text/text.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

namespace custos::json {

namespace {

constexpr auto plain_bytes = [] {
  std::array<bool, 256> out{};
  for (std::size_t c = ' '; c <= '~'; ++c)
    out[c] = c != '"' && c != '\\';
  return out;
}();
constexpr auto needs_no_escape = [](char c) { return plain_bytes[static_cast<std::uint8_t>(c)]; };

void append_escaped(std::string& out, unsigned code) {
  constexpr std::string_view digits = "0123456789abcdef";
  out += "\\u";
  for (int shift = 12; shift >= 0; shift -= 4)
    out += digits[code >> static_cast<unsigned>(shift) & 0xFU];
}

} // namespace

bool is_plain(std::string_view text) {
  return std::ranges::all_of(text, needs_no_escape);
}

void append_quoted(std::string& out, std::string_view text, std::size_t bytes_max) {
  constexpr std::string_view cut_mark = "...";
  const bool cut = text.size() > bytes_max;
  if (cut)
    text = text.substr(0, bytes_max - cut_mark.size());
  out += '"';
  while (!text.empty()) {
    const auto plain = static_cast<std::size_t>(
        std::find_if_not(text.begin(), text.end(), needs_no_escape) - text.begin());
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty())
      break;
    const auto first = static_cast<std::uint8_t>(text.front());
    const auto length = first < 0x80 ? 1 : text::character_bytes(text);
    if (length == 0) {
      append_escaped(out, 0xFFFD);
    } else if (first == '"' || first == '\\') {
      out += '\\';
      out += text.front();
    } else if (first < 0x20 || first == 0x7F) {
      append_escaped(out, first);
    } else if (first == 0xC2 && static_cast<std::uint8_t>(text[1]) < 0xA0) { // C1 controls
      append_escaped(out, static_cast<std::uint8_t>(text[1]));
    } else {
      out += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  if (cut)
    out += cut_mark;
  out += '"';
}

void append_quoted(crypto::wiped_text& out, std::string_view secret) {
  constexpr std::string_view digits = "0123456789abcdef";
  out.append("\"");
  for (const char& c : secret) {
    const auto octet = static_cast<std::uint8_t>(c);
    if (octet < 0x20)
      out.append("\\u00")
          .append(digits.substr(octet >> 4U, 1))
          .append(digits.substr(octet & 0xFU, 1));
    else if (c == '"' || c == '\\')
      out.append("\\").append({&c, 1});
    else
      out.append({&c, 1});
  }
  out.append("\"");
}

std::string pointer_step(std::string_view name) {
  std::string out;
  for (const char c : name) {
    if (c == '~')
      out += "~0";
    else if (c == '/')
      out += "~1";
    else
      out += c;
  }
  return out;
}

} // namespace custos::json
