// AES key wrap (RFC 3394) and its padded form (RFC 5649), block by block over AES-ECB. OpenSSL 3.0
// has both as ciphers of their own, but these use neither the processor's AES instructions nor a
// form of AES whose time does not depend on the key (docs/decisions/0020).

#include "adapters/crypto/internal.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/secrets/wiped_bytes.hpp"

#include <algorithm>
#include <cstring>
#include <limits>

namespace custos::crypto {

using namespace internal;

namespace {

constexpr std::size_t semiblock_bytes = 8;
constexpr std::size_t block_bytes = 2 * semiblock_bytes;
/// What is wrapped is a key: far below what the counter of steps allows.
constexpr std::size_t wrapped_bytes_max = std::size_t{1} << 20U;
constexpr unsigned rounds = 6;

using semiblock = std::array<std::uint8_t, semiblock_bytes>;
/// RFC 3394, 2.2.3.1.
constexpr semiblock default_iv{0xA6, 0xA6, 0xA6, 0xA6, 0xA6, 0xA6, 0xA6, 0xA6};
/// RFC 5649, 3; the length of what was wrapped follows.
constexpr std::array<std::uint8_t, 4> padded_iv{0xA6, 0x59, 0x59, 0xA6};

const EVP_CIPHER* ecb(byte_view key) {
  static const EVP_CIPHER* const a = EVP_CIPHER_fetch(nullptr, "AES-128-ECB", nullptr);
  static const EVP_CIPHER* const b = EVP_CIPHER_fetch(nullptr, "AES-192-ECB", nullptr);
  static const EVP_CIPHER* const c = EVP_CIPHER_fetch(nullptr, "AES-256-ECB", nullptr);
  return key.size() == 16 ? a : key.size() == 24 ? b : key.size() == 32 ? c : nullptr;
}

/// AES under one key in one direction.
class block_cipher {
public:
  enum class direction : std::uint8_t { decrypt, encrypt };

  static result<block_cipher> create(byte_view key, direction d) {
    const auto* const cipher = ecb(key);
    if (cipher == nullptr)
      return make_error(errc::invalid_argument, "AES key of unexpected size");
    block_cipher out;
    if (!out.context_ ||
        EVP_CipherInit_ex2(out.context_.get(), cipher, key.data(), nullptr, static_cast<int>(d),
                           nullptr) != 1 ||
        EVP_CIPHER_CTX_set_padding(out.context_.get(), 0) != 1)
      return openssl_error(errc::crypto_failure, "AES key wrap failed");
    return out;
  }

  /// In place.
  void apply(std::uint8_t* block) {
    int size = 0;
    ok_ = EVP_CipherUpdate(context_.get(), block, &size, block, block_bytes) == 1 &&
          size == block_bytes && ok_;
  }
  /// Every block so far could be computed.
  [[nodiscard]] bool ok() const { return ok_; }

private:
  cipher_ctx_ptr context_{EVP_CIPHER_CTX_new()};
  bool ok_ = true;
};

void add_step(std::uint8_t* a, std::uint64_t step) {
  for (std::size_t i = 0; i < semiblock_bytes; ++i)
    a[semiblock_bytes - 1 - i] ^= static_cast<std::uint8_t>(step >> (8 * i));
}

/// The wrapping function W of RFC 3394, 2.2.1, in place over A || R[1] || ... || R[n].
void wrap_blocks(block_cipher& aes, std::span<std::uint8_t> data) {
  const auto n = data.size() / semiblock_bytes - 1;
  std::array<std::uint8_t, block_bytes> block{};
  std::memcpy(block.data(), data.data(), semiblock_bytes);
  for (std::uint64_t step = 1; step <= rounds * n; ++step) {
    auto* const r = data.data() + ((step - 1) % n + 1) * semiblock_bytes;
    std::memcpy(block.data() + semiblock_bytes, r, semiblock_bytes);
    aes.apply(block.data());
    add_step(block.data(), step);
    std::memcpy(r, block.data() + semiblock_bytes, semiblock_bytes);
  }
  std::memcpy(data.data(), block.data(), semiblock_bytes);
  wipe(block.data(), block.size());
}

/// Its reverse (RFC 3394, 2.2.2).
void unwrap_blocks(block_cipher& aes, std::span<std::uint8_t> data) {
  const auto n = data.size() / semiblock_bytes - 1;
  std::array<std::uint8_t, block_bytes> block{};
  std::memcpy(block.data(), data.data(), semiblock_bytes);
  for (std::uint64_t step = rounds * n; step > 0; --step) {
    auto* const r = data.data() + ((step - 1) % n + 1) * semiblock_bytes;
    add_step(block.data(), step);
    std::memcpy(block.data() + semiblock_bytes, r, semiblock_bytes);
    aes.apply(block.data());
    std::memcpy(r, block.data() + semiblock_bytes, semiblock_bytes);
  }
  std::memcpy(data.data(), block.data(), semiblock_bytes);
  wipe(block.data(), block.size());
}

/// RFC 5649, 4.1 and 4.2: with one semiblock there is one block, and nothing to go round.
void apply_padded(block_cipher& aes, std::span<std::uint8_t> data,
                  void (*many)(block_cipher&, std::span<std::uint8_t>)) {
  if (data.size() == block_bytes)
    aes.apply(data.data());
  else
    many(aes, data);
}

result<void> check_wrapped(byte_view wrapped, std::size_t min) {
  if (wrapped.size() < min || wrapped.size() % semiblock_bytes != 0 ||
      wrapped.size() > wrapped_bytes_max)
    return make_error(errc::malformed, "wrapped key: expected at least " + std::to_string(min) +
                                           " bytes, a multiple of 8");
  return {};
}

error not_opened() {
  return make_error(errc::crypto_failure, "wrapped key does not open under this key");
}

error bad_size() {
  return make_error(errc::invalid_argument,
                    "key to wrap has a size that the wrap algorithm does not take");
}

} // namespace

result<bytes> aes_kw_wrap(byte_view key, byte_view plaintext) {
  if (plaintext.size() % semiblock_bytes != 0 || plaintext.size() < block_bytes ||
      plaintext.size() > wrapped_bytes_max - semiblock_bytes)
    return bad_size();
  CUSTOS_TRY(auto aes, block_cipher::create(key, block_cipher::direction::encrypt));
  bytes out(semiblock_bytes + plaintext.size());
  std::copy(default_iv.begin(), default_iv.end(), out.begin());
  std::copy(plaintext.begin(), plaintext.end(), out.begin() + semiblock_bytes);
  wrap_blocks(aes, out);
  if (aes.ok())
    return out;
  wipe(out.data(), out.size());
  return openssl_error(errc::crypto_failure, "AES key wrap failed");
}

result<secret_bytes> aes_kw_unwrap(byte_view key, byte_view wrapped) {
  CUSTOS_CHECK(check_wrapped(wrapped, semiblock_bytes + block_bytes));
  CUSTOS_TRY(auto aes, block_cipher::create(key, block_cipher::direction::decrypt));
  secret_bytes data(wrapped);
  unwrap_blocks(aes, data.writable_secret());
  const auto all = data.reveal_secret();
  if (!aes.ok() || !equal(all.first(semiblock_bytes), default_iv))
    return not_opened();
  return secret_bytes(all.subspan(semiblock_bytes));
}

result<bytes> aes_kwp_wrap(byte_view key, byte_view plaintext) {
  if (plaintext.empty() || plaintext.size() > wrapped_bytes_max - block_bytes)
    return bad_size();
  CUSTOS_TRY(auto aes, block_cipher::create(key, block_cipher::direction::encrypt));
  const auto padded = (plaintext.size() + semiblock_bytes - 1) / semiblock_bytes * semiblock_bytes;
  bytes out(semiblock_bytes + padded);
  std::copy(padded_iv.begin(), padded_iv.end(), out.begin());
  std::ranges::copy(encode_number<4>(plaintext.size()), out.begin() + padded_iv.size());
  std::copy(plaintext.begin(), plaintext.end(), out.begin() + semiblock_bytes);
  apply_padded(aes, out, wrap_blocks);
  if (aes.ok())
    return out;
  wipe(out.data(), out.size());
  return openssl_error(errc::crypto_failure, "AES key wrap failed");
}

result<secret_bytes> aes_kwp_unwrap(byte_view key, byte_view wrapped) {
  CUSTOS_CHECK(check_wrapped(wrapped, block_bytes));
  CUSTOS_TRY(auto aes, block_cipher::create(key, block_cipher::direction::decrypt));
  secret_bytes data(wrapped);
  apply_padded(aes, data.writable_secret(), unwrap_blocks);
  const auto all = data.reveal_secret();
  const auto padded = all.size() - semiblock_bytes;
  const std::size_t size = decode_number(all.subspan(padded_iv.size(), 4));
  // RFC 5649, 3: the value, a length that fits, and only zeros behind it.
  if (!aes.ok() || !equal(all.first(padded_iv.size()), padded_iv) || size > padded ||
      size + semiblock_bytes <= padded)
    return not_opened();
  constexpr semiblock zeros{};
  if (!equal(all.subspan(semiblock_bytes + size), byte_view(zeros).first(padded - size)))
    return not_opened();
  return secret_bytes(all.subspan(semiblock_bytes, size));
}

} // namespace custos::crypto
