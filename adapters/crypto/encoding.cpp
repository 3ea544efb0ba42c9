#include "adapters/crypto/crypto.hpp"

#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <array>

namespace custos::crypto {

namespace {

constexpr std::string_view alphabet_url =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr std::string_view alphabet_std =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// What a character stands for at each of the four places of a group, shifted to where it belongs
/// in the group's 24 bits; `no_digits` if it is none. Event logs come through here: a group costs
/// four look-ups, and what is wrong is found at the end.
using digits_table = std::array<std::array<std::uint32_t, 256>, 4>;
constexpr std::uint32_t no_digits = 0xFF000000;

constexpr digits_table table_of(std::string_view alphabet) {
  digits_table table{};
  for (std::size_t place = 0; place < 4; ++place) {
    for (auto& t : table[place])
      t = no_digits;
    for (std::size_t i = 0; i < alphabet.size(); ++i)
      table[place][static_cast<std::uint8_t>(alphabet[i])] =
          static_cast<std::uint32_t>(i << (18 - 6 * place));
  }
  return table;
}

std::size_t encoded_size(std::size_t octets, bool padding) {
  const std::size_t rest = octets % 3;
  return octets / 3 * 4 + (rest == 0 ? 0 : padding ? 4 : rest + 1);
}

/// Writes encoded_size characters.
void encode(char* out, byte_view data, std::string_view alphabet, bool padding) {
  // Plain pointers, as in decode().
  const char* const digits = alphabet.data();
  const std::uint8_t* const from = data.data();
  std::size_t i = 0;
  for (; i + 3 <= data.size(); i += 3, out += 4) {
    const std::uint32_t v =
        (std::uint32_t{from[i]} << 16U) | (std::uint32_t{from[i + 1]} << 8U) | from[i + 2];
    out[0] = digits[v >> 18U];
    out[1] = digits[(v >> 12U) & 63U];
    out[2] = digits[(v >> 6U) & 63U];
    out[3] = digits[v & 63U];
  }
  const std::size_t rest = data.size() - i;
  if (rest == 0)
    return;
  const std::uint32_t v =
      (std::uint32_t{data[i]} << 16U) | (rest == 2 ? std::uint32_t{data[i + 1]} << 8U : 0U);
  *out++ = alphabet[(v >> 18U) & 63U];
  *out++ = alphabet[(v >> 12U) & 63U];
  if (rest == 2)
    *out++ = alphabet[(v >> 6U) & 63U];
  if (padding)
    std::fill_n(out, 3 - rest, '=');
}

/// Writes two characters for each octet.
void encode_hex(char* out, byte_view data) {
  static constexpr std::string_view digits = "0123456789abcdef";
  for (const auto b : data) {
    *out++ = digits[b >> 4U];
    *out++ = digits[b & 15U];
  }
}

/// A table, since the processor cannot foresee whether a digit of a digest is a letter.
constexpr auto hex_values = [] {
  std::array<std::int8_t, 256> out{};
  for (std::size_t c = 0; c < out.size(); ++c)
    out[c] = static_cast<std::int8_t>(text::hex_value(static_cast<char>(c)));
  return out;
}();

void append(std::string& out, byte_view data, std::string_view alphabet, bool padding) {
  const std::size_t at = out.size();
  out.resize(at + encoded_size(data.size(), padding)); // written in place: tokens go through here
  encode(out.data() + at, data, alphabet, padding);
}

std::string encoded(byte_view data, std::string_view alphabet, bool padding) {
  std::string out;
  append(out, data, alphabet, padding);
  return out;
}

secret_bytes encoded_secret(const secret_bytes& data, std::string_view alphabet, bool padding) {
  secret_bytes out(encoded_size(data.size(), padding));
  encode(reinterpret_cast<char*>(out.writable_secret().data()), data.reveal_secret(), alphabet,
         padding);
  return out;
}

/// A decoder gives vectors that grow to no more than they reserve: one buffer, wiped here.
result<secret_bytes> kept_secret(result<bytes> decoded) {
  if (!decoded)
    return decoded.failure();
  secret_bytes out(*decoded);
  wipe(decoded->data(), decoded->size());
  return out;
}

/// `text` without padding. One octet string has exactly one encoding: left-over bits must be zero.
result<bytes> decode(std::string_view text, const digits_table& table, const char* expected) {
  if (text.size() % 4 == 1)
    return make_error(errc::malformed, std::string("expected ") + expected + ": length is wrong");
  // Plain pointers: a character is an index that fits, and std::array would judge each.
  const std::uint32_t* const first = table[0].data();
  const std::uint32_t* const second = table[1].data();
  const std::uint32_t* const third = table[2].data();
  const std::uint32_t* const fourth = table[3].data();
  const auto rest = text.size() % 4;
  bytes out(text.size() / 4 * 3 + (rest == 0 ? 0 : rest - 1));
  const auto* from = reinterpret_cast<const std::uint8_t*>(text.data());
  auto* to = out.data();
  std::uint32_t all = 0;
  for (std::size_t groups = text.size() / 4; groups != 0; --groups, from += 4, to += 3) {
    const auto v = first[from[0]] | second[from[1]] | third[from[2]] | fourth[from[3]];
    all |= v;
    to[0] = static_cast<std::uint8_t>(v >> 16U);
    to[1] = static_cast<std::uint8_t>(v >> 8U);
    to[2] = static_cast<std::uint8_t>(v);
  }
  const auto last =
      rest == 0 ? 0U : first[from[0]] | second[from[1]] | (rest == 3 ? third[from[2]] : 0U);
  all |= last;
  if (rest != 0)
    to[0] = static_cast<std::uint8_t>(last >> 16U);
  if (rest == 3)
    to[1] = static_cast<std::uint8_t>(last >> 8U);
  const bool stray = (last & (rest == 3 ? 0xFFU : 0xFFFFU)) != 0;
  if ((all & no_digits) == 0 && !stray)
    return out;
  wipe(out.data(), out.size()); // it may be a secret that was mistyped
  return make_error(errc::malformed,
                    std::string("expected ") + expected +
                        ((all & no_digits) != 0 ? ": a character is not of the alphabet"
                                                : ": the last character has stray bits"));
}

} // namespace

std::string base64url(byte_view data) {
  return encoded(data, alphabet_url, false);
}

void append_base64url(std::string& out, byte_view data) {
  append(out, data, alphabet_url, false);
}

result<bytes> from_base64url(std::string_view text) {
  static constexpr auto table = table_of(alphabet_url);
  return decode(text, table, "base64url without padding");
}

std::string base64(byte_view data) {
  return encoded(data, alphabet_std, true);
}

result<bytes> from_base64(std::string_view text) {
  static constexpr auto table = table_of(alphabet_std);
  if (text.size() % 4 != 0)
    return make_error(errc::malformed, "expected base64 with padding: length is no multiple of 4");
  std::size_t padding = 0;
  while (padding < 2 && padding < text.size() && text[text.size() - 1 - padding] == '=')
    ++padding;
  return decode(text.substr(0, text.size() - padding), table, "base64 with padding");
}

void append_hex(std::string& out, byte_view data) {
  const std::size_t at = out.size();
  out.resize(at + 2 * data.size());
  encode_hex(out.data() + at, data);
}

std::string hex(byte_view data) {
  std::string out;
  append_hex(out, data);
  return out;
}

result<bytes> from_hex(std::string_view text) {
  if (text.size() % 2 != 0)
    return make_error(errc::malformed, "expected an even number of hexadecimal digits");
  bytes out(text.size() / 2);
  const auto* from = as_bytes(text).data();
  for (auto& octet : out) {
    const auto high = hex_values[*from++];
    const auto low = hex_values[*from++];
    if (high < 0 || low < 0) {
      wipe(out.data(), out.size());
      return make_error(errc::malformed, "expected hexadecimal digits");
    }
    octet = static_cast<std::uint8_t>(high * 16 + low);
  }
  return out;
}

secret_bytes base64url_of(const secret_bytes& data) {
  return encoded_secret(data, alphabet_url, false);
}

secret_bytes base64_of(const secret_bytes& data) {
  return encoded_secret(data, alphabet_std, true);
}

secret_bytes hex_of(const secret_bytes& data) {
  secret_bytes out(data.size() * 2);
  encode_hex(reinterpret_cast<char*>(out.writable_secret().data()), data.reveal_secret());
  return out;
}

result<secret_bytes> secret_from_base64url(const secret_bytes& text) {
  return kept_secret(from_base64url(as_text(text.reveal_secret())));
}

result<secret_bytes> secret_from_base64(const secret_bytes& text) {
  return kept_secret(from_base64(as_text(text.reveal_secret())));
}

result<secret_bytes> secret_from_hex(const secret_bytes& text) {
  return kept_secret(from_hex(as_text(text.reveal_secret())));
}

} // namespace custos::crypto
