#include "adapters/text/printable.hpp"

#include <boost/locale/utf.hpp>
#include <cstdint>

namespace custos::text {

namespace {

enum class display_form : std::uint8_t { line, ascii_line, lines, document };

constexpr char32_t replacement_character = 0xFFFD;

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

/// Appends the first character of a non-empty text, or its escape, and returns the bytes consumed.
std::size_t append_first(std::string& out, std::string_view text, display_form form) {
  namespace utf = boost::locale::utf;
  const bool in_document = form == display_form::document;
  const auto* end = text.data();
  const auto c = utf::utf_traits<char>::decode(end, text.data() + text.size());
  if (c == utf::illegal || c == utf::incomplete ||
      (form == display_form::ascii_line && c >= 0x80)) {
    if (in_document)
      append_escape(out, "\\u", replacement_character, 4);
    else
      append_escape(out, "\\x", static_cast<unsigned char>(text.front()), 2);
    return 1;
  }
  const bool is_layout = (c == '\n' || c == '\t') && (in_document || form == display_form::lines);
  if (is_layout || !is_display_control(c))
    out.append(text.data(), end);
  else if (c < 0x80 && !in_document)
    append_escape(out, "\\x", c, 2);
  else
    append_escape(out, "\\u", c, 4);
  return static_cast<std::size_t>(end - text.data());
}

std::string for_display(std::string_view text, display_form form,
                        std::size_t bytes_max = std::string::npos) {
  std::string out;
  while (!text.empty()) {
    const auto before = out.size();
    text.remove_prefix(append_first(out, text, form));
    if (out.size() > bytes_max) {
      out.resize(before);
      out += cut_mark;
      break;
    }
  }
  return out;
}

} // namespace

std::string printable(std::string_view text) {
  return for_display(text, display_form::line);
}

std::string printable(std::string_view text, std::size_t bytes_max) {
  return for_display(text, display_form::line, bytes_max);
}

std::string printable_ascii(std::string_view text, std::size_t bytes_max) {
  return for_display(text, display_form::ascii_line, bytes_max);
}

std::string printable_lines(std::string_view text) {
  return for_display(text, display_form::lines);
}

std::string printable_document(std::string_view document) {
  return for_display(document, display_form::document);
}

} // namespace custos::text
