#include "actors/coordinator/people/second_factor.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

constexpr std::string_view base32_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
constexpr unsigned base32_bits = 5;
constexpr std::int64_t factor_step_s = 30;

crypto::secret_bytes decode_base32(std::string_view text) {
  crypto::secret_bytes out(text.size() * base32_bits / 8);
  std::size_t written = 0;
  std::size_t pending = 0;
  unsigned bits = 0;
  for (const char digit : text) {
    pending = pending << base32_bits | base32_digits.find(digit);
    bits += base32_bits;
    if (bits >= 8) {
      bits -= 8;
      out.writable_secret()[written++] = static_cast<std::uint8_t>(pending >> bits);
    }
  }
  return out;
}

} // namespace

second_factor new_second_factor() {
  auto secret = crypto::random_secret(factor_secret_chars);
  for (auto& one : secret.writable_secret())
    one = static_cast<std::uint8_t>(base32_digits[one % base32_digits.size()]);
  return {std::make_shared<const crypto::secret_bytes>(std::move(secret))};
}

result<second_factor> second_factor_of(crypto::secret_bytes secret) {
  if (secret.size() != factor_secret_chars ||
      as_text(secret.reveal_secret()).find_first_not_of(base32_digits) != std::string_view::npos)
    return field_error(errc::invalid_argument, "/secret", "expected 32 characters of A-Z and 2-7");
  return second_factor{std::make_shared<const crypto::secret_bytes>(std::move(secret))};
}

std::string code_at(const second_factor& factor, std::int64_t time) {
  const auto key = decode_base32(as_text(factor.secret->reveal_secret()));
  const auto mac =
      crypto::hmac(crypto::hash_alg::sha1, key.reveal_secret(),
                   {encode_number<8>(static_cast<std::uint64_t>(time / factor_step_s))});
  // RFC 4226, 5.3: the last four bits choose the 31 bits from which the digits are taken.
  octet_reader chosen(byte_view(mac).subspan(mac.back() & 0x0fU));
  const auto digits =
      std::string(factor_code_digits, '0') + std::to_string(chosen.number(4) & 0x7fffffffU);
  return digits.substr(digits.size() - factor_code_digits);
}

bool try_code(second_factor& factor, std::string_view code, std::int64_t now) {
  if (factor.is_locked())
    return false;
  for (const auto time : {now + factor_step_s, now, now - factor_step_s})
    if (time / factor_step_s > factor.used_step &&
        crypto::equal(as_bytes(code_at(factor, time)), as_bytes(code))) {
      factor.used_step = time / factor_step_s;
      factor.wrong_codes = std::max<std::int64_t>(factor.wrong_codes - 1, 0);
      return true;
    }
  ++factor.wrong_codes;
  return false;
}

} // namespace custos::coordinator
