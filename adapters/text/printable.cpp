#include "adapters/text/printable.hpp"

#include <boost/locale/utf.hpp>

namespace custos::text {

namespace {

/// Returns true for Unicode's categories Cc, Zl and Zp, and for its property Bidi_Control.
bool is_display_control(char32_t c) {
  return c < 0x20 || (c >= 0x7F && c <= 0x9F) || c == 0x061C || c == 0x200E || c == 0x200F ||
         (c >= 0x2028 && c <= 0x202E) || (c >= 0x2066 && c <= 0x2069);
}

void append_escape(std::string& out, std::string_view prefix, char32_t value, unsigned digits) {
  out += prefix;
  while (digits-- > 0)
    out += "0123456789abcdef"[(value >> (4 * digits)) & 0xFU];
}

} // namespace

std::string printable(std::string_view text) {
  namespace utf = boost::locale::utf;
  std::string out;
  out.reserve(text.size());
  const auto* const end = text.data() + text.size();
  for (const auto* at = text.data(); at != end;) {
    const auto* const first = at;
    const auto c = utf::utf_traits<char>::decode(at, end);
    if (c == utf::illegal || c == utf::incomplete) {
      append_escape(out, "\\x", static_cast<unsigned char>(*first), 2);
      at = first + 1;
    } else if (!is_display_control(c)) {
      out.append(first, at);
    } else if (c < 0x80) {
      append_escape(out, "\\x", c, 2);
    } else {
      append_escape(out, "\\u", c, 4);
    }
  }
  return out;
}

} // namespace custos::text
