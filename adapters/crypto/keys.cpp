#include "adapters/crypto/internal.hpp"
#include "adapters/crypto/recently_parsed.hpp"
#include "adapters/crypto/spki.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>

namespace custos::crypto {

using namespace internal;

namespace {

constexpr unsigned rsa_bits_min = 2048;
constexpr unsigned rsa_bits_max = 4096;
constexpr std::uint32_t rsa_exponent_min = 65537;

const char* curve_name(key_type curve) {
  return curve == key_type::p384 ? "P-384" : "P-256";
}

/// Refuses keys we would not trust whoever sends them: RSA of odd sizes, other curves.
result<key> checked(key k, std::string_view what) {
  if (k.type() == key_type::other)
    return make_error(errc::unsupported, std::string(what) + ": expected RSA, P-256 or P-384");
  if (k.type() == key_type::rsa && (k.bits() < rsa_bits_min || k.bits() > rsa_bits_max))
    return make_error(errc::unsupported,
                      std::string(what) + ": expected an RSA key of 2048 to 4096 bits");
  return k;
}

result<key> checked(EVP_PKEY* handle, std::string_view what) {
  if (handle == nullptr)
    return openssl_error(errc::malformed, std::string(what) + " does not parse");
  return checked(own(handle), what);
}

/// One key of DER, with nothing behind it.
template <class Read>
result<key> only_key(Read read, byte_view der, const std::string& what) {
  const unsigned char* p = der.data();
  pkey_ptr handle(read(nullptr, &p, static_cast<long>(der.size())));
  if (handle && p != der.data() + der.size())
    return make_error(errc::malformed, what + ": bytes behind the key");
  return checked(handle.release(), what);
}

/// One for each thread: OpenSSL looks the algorithm up by its name.
EVP_PKEY_CTX* importer_of(key_type type) {
  static thread_local const pkey_ctx_ptr rsa(EVP_PKEY_CTX_new_from_name(nullptr, "RSA", nullptr));
  static thread_local const pkey_ctx_ptr ec(EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr));
  return (type == key_type::rsa ? rsa : ec).get();
}

/// Null if they make no key. Like OpenSSL's decoders it does not judge the key.
EVP_PKEY* key_of_params(key_type type, OSSL_PARAM_BLD* builder) {
  const params_ptr params(OSSL_PARAM_BLD_to_param(builder));
  auto* const context = importer_of(type);
  EVP_PKEY* handle = nullptr;
  if (!params || context == nullptr || EVP_PKEY_fromdata_init(context) != 1 ||
      EVP_PKEY_fromdata(context, &handle, EVP_PKEY_PUBLIC_KEY, params.get()) != 1)
    return nullptr;
  return handle;
}

EVP_PKEY* rsa_key_of(const rsa_numbers& numbers) {
  const auto big = [](const bytes& n) {
    return bn_ptr(BN_bin2bn(n.data(), static_cast<int>(n.size()), nullptr));
  };
  const auto n = big(numbers.modulus);
  const auto e = big(numbers.exponent);
  const param_bld_ptr builder(OSSL_PARAM_BLD_new());
  if (!n || !e || !builder ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) != 1)
    return nullptr;
  return key_of_params(key_type::rsa, builder.get());
}

result<key> from_params(key_type type, OSSL_PARAM_BLD* builder, std::string_view what) {
  EVP_PKEY* const handle = key_of_params(type, builder);
  if (handle == nullptr)
    return openssl_error(errc::malformed, std::string(what) + " is not valid");
  key k = own(handle);
  const pkey_ctx_ptr check(EVP_PKEY_CTX_new_from_pkey(nullptr, k.handle(), nullptr));
  if (!check || EVP_PKEY_public_check(check.get()) != 1)
    return openssl_error(errc::malformed, std::string(what) + " is not valid");
  return k;
}

/// What the one DER form of a P-256 key starts with (RFC 5480, 2): id-ecPublicKey, prime256v1, and
/// the point in uncompressed form, whose coordinates follow.
constexpr std::array<std::uint8_t, 27> p256_spki_head{
    0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01, 0x06,
    0x08, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04};
constexpr std::size_t p256_point_bytes = 65;
constexpr std::size_t p256_spki_bytes = p256_spki_head.size() - 1 + p256_point_bytes;

/// SEC 1, 2.3.4.
bool is_on_p256(byte_view point) {
  using group_ptr = std::unique_ptr<EC_GROUP, deleter<EC_GROUP_free>>;
  using point_ptr = std::unique_ptr<EC_POINT, deleter<EC_POINT_free>>;
  static thread_local const group_ptr group(EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1));
  static thread_local const point_ptr some_point(group ? EC_POINT_new(group.get()) : nullptr);
  static thread_local const std::unique_ptr<BN_CTX, deleter<BN_CTX_free>> numbers(BN_CTX_new());
  return some_point && EC_POINT_oct2point(group.get(), some_point.get(), point.data(), point.size(),
                                          numbers.get()) == 1;
}

/// A SubjectPublicKeyInfo in that form, with a point of the curve.
bool is_p256_spki(byte_view der) {
  if (der.size() != p256_spki_bytes ||
      !std::equal(p256_spki_head.begin(), p256_spki_head.end(), der.begin()))
    return false;
  if (is_on_p256(der.last(p256_point_bytes)))
    return true;
  ERR_clear_error();
  return false;
}

/// OpenSSL 3.0's decoder takes twenty times as long, half the time of a whole appraisal.
EVP_PKEY* p256_key_of(byte_view point) {
  static thread_local const pkey_ptr some_key(EVP_EC_gen("P-256"));
  pkey_ptr handle(EVP_PKEY_new());
  const bool made = some_key && handle &&
                    EVP_PKEY_copy_parameters(handle.get(), some_key.get()) == 1 &&
                    EVP_PKEY_set1_encoded_public_key(handle.get(), point.data(), point.size()) == 1;
  return made ? handle.release() : nullptr;
}

/// `der` is the plain form of a key of that type, which is rsa or p256.
key key_of_plain(key_type type, byte_view der) {
  auto state = std::make_shared<key::shared_state>();
  state->type = type;
  state->spki = to_bytes(der);
  return key(std::move(state));
}

/// The numbers have been judged, so only a lack of memory makes it fail.
EVP_PKEY* handle_of_plain(byte_view der) {
  const auto numbers = rsa_numbers_in(der);
  EVP_PKEY* const handle = numbers ? rsa_key_of(*numbers) : p256_key_of(der.last(p256_point_bytes));
  if (handle == nullptr)
    throw std::bad_alloc();
  return handle;
}

/// In that form; empty if the key came in another one, which it keeps.
bytes spki_of_p256_key(EVP_PKEY* handle) {
  std::array<char, 16> encoding{};
  bytes out(p256_spki_bytes);
  std::ranges::copy(p256_spki_head, out.begin());
  const auto point = std::span(out).last(p256_point_bytes);
  std::array<OSSL_PARAM, 3> params{
      OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_EC_ENCODING, encoding.data(),
                                       encoding.size() - 1),
      OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()),
      OSSL_PARAM_construct_end()};
  const bool usual = EVP_PKEY_get_params(handle, params.data()) == 1 &&
                     std::string_view(encoding.data()) == OSSL_PKEY_EC_ENCODING_GROUP &&
                     params[1].return_size == point.size() && point[0] == p256_spki_head.back();
  ERR_clear_error();
  return usual ? out : bytes();
}

key_type type_of(EVP_PKEY* handle) {
  if (EVP_PKEY_is_a(handle, "RSA") == 1)
    return key_type::rsa;
  std::array<char, 64> group{};
  if (EVP_PKEY_is_a(handle, "EC") != 1 ||
      EVP_PKEY_get_group_name(handle, group.data(), group.size(), nullptr) != 1)
    return key_type::other;
  const std::string_view name(group.data());
  if (name == "prime256v1" || name == "P-256")
    return key_type::p256;
  return name == "secp384r1" || name == "P-384" ? key_type::p384 : key_type::other;
}

} // namespace

key::key(std::shared_ptr<evp_pkey_st> handle) {
  if (!handle)
    return;
  auto made = std::make_shared<shared_state>();
  made->type = type_of(handle.get());
  made->handle = std::move(handle);
  state_ = std::move(made);
}

evp_pkey_st* key::handle() const {
  if (!state_)
    return nullptr;
  return state_->handle ? state_->handle.get() : state_->handle_of_spki.get([this] {
    return pkey_ptr(handle_of_plain(state_->spki));
  });
}

key_type key::type() const {
  return state_ ? state_->type : key_type::other;
}

unsigned key::bits() const {
  if (!state_)
    return 0;
  if (const auto known = rsa_numbers_in(state_->spki))
    return static_cast<unsigned>(8 * known->modulus.size()) -
           static_cast<unsigned>(std::countl_zero(known->modulus.front()));
  return static_cast<unsigned>(EVP_PKEY_get_bits(handle()));
}

bytes key::spki_der() const {
  if (state_ && !state_->spki.empty())
    return state_->spki;
  // OpenSSL 3.0 searches for an encoder each time, which takes longer than a signature.
  const auto kind = type();
  if (kind == key_type::p256)
    if (auto usual = spki_of_p256_key(handle()); !usual.empty())
      return usual;
  if (kind == key_type::rsa && bits() <= rsa_bits_max)
    if (const auto n = rsa_numbers_of(*this);
        n && !n->exponent.empty() && n->exponent.size() <= n->modulus.size())
      return rsa_spki_of(*n);
  return state_ ? der_of(i2d_PUBKEY, const_cast<const EVP_PKEY*>(handle())) : bytes{};
}

std::string key::public_pem() const {
  const bio_ptr bio(BIO_new(BIO_s_mem()));
  if (!state_ || !bio || PEM_write_bio_PUBKEY(bio.get(), handle()) != 1)
    return {};
  return text_of(bio.get());
}

secret_bytes key::pkcs8_der() const {
  if (!state_)
    return {};
  using p8_ptr = std::unique_ptr<PKCS8_PRIV_KEY_INFO, deleter<PKCS8_PRIV_KEY_INFO_free>>;
  const p8_ptr info(EVP_PKEY2PKCS8(handle()));
  if (!info)
    return {};
  const int size = i2d_PKCS8_PRIV_KEY_INFO(info.get(), nullptr);
  if (size <= 0)
    return {};
  secret_bytes out(static_cast<std::size_t>(size));
  unsigned char* p = out.writable_secret().data();
  i2d_PKCS8_PRIV_KEY_INFO(info.get(), &p);
  return out;
}

bool key::same_public(const key& other) const {
  const bool same = state_ && other.state_ && EVP_PKEY_eq(handle(), other.handle()) == 1;
  ERR_clear_error();
  return same;
}

result<key> generate_p256() {
  // One context a thread, made from some key of that curve: looking up the algorithm and setting up
  // the group takes as long as making the key, and there is one in every JWE.
  static thread_local const pkey_ctx_ptr context = [] {
    const pkey_ptr some_key(EVP_EC_gen("P-256"));
    pkey_ctx_ptr made(some_key ? EVP_PKEY_CTX_new_from_pkey(nullptr, some_key.get(), nullptr)
                               : nullptr);
    return made && EVP_PKEY_keygen_init(made.get()) == 1 ? std::move(made) : nullptr;
  }();
  EVP_PKEY* handle = nullptr;
  if (!context || EVP_PKEY_keygen(context.get(), &handle) != 1)
    return openssl_error(errc::crypto_failure, "making a P-256 key failed");
  return own(handle);
}

result<key> generate_p384() {
  EVP_PKEY* handle = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-384");
  if (handle == nullptr)
    return openssl_error(errc::crypto_failure, "making a P-384 key failed");
  return own(handle);
}

result<key> generate_rsa(unsigned bits) {
  EVP_PKEY* handle = EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{bits});
  if (handle == nullptr)
    return openssl_error(errc::crypto_failure, "making an RSA key failed");
  return own(handle);
}

result<key> private_key_from_pkcs8(byte_view der) {
  return only_key(d2i_AutoPrivateKey, der, "private key (PKCS#8)");
}

result<key> private_key_from_pem(byte_view pem) {
  const auto bio = bio_over(pem);
  // An empty pass phrase callback: an encrypted key must fail, not ask on the terminal.
  const auto no_passphrase = [](char*, int, int, void*) { return 0; };
  return checked(bio ? PEM_read_bio_PrivateKey(bio.get(), nullptr, no_passphrase, nullptr)
                     : nullptr,
                 "private key (PEM, unencrypted)");
}

result<key> public_key_from_spki(byte_view der) {
  if (is_p256_spki(der))
    return key_of_plain(key_type::p256, der);
  const char* const what = "public key (SubjectPublicKeyInfo)";
  if (rsa_numbers_in(der))
    return checked(key_of_plain(key_type::rsa, der), what);
  return only_key(d2i_PUBKEY, der, what);
}

result<key> public_key_from_pem(byte_view pem) {
  const auto bio = bio_over(pem);
  return checked(bio ? PEM_read_bio_PUBKEY(bio.get(), nullptr, nullptr, nullptr) : nullptr,
                 "public key (PEM)");
}

result<key> rsa_public_key(byte_view modulus, std::uint32_t exponent) {
  const bn_ptr n(BN_bin2bn(modulus.data(),
                           static_cast<int>(std::min<std::size_t>(modulus.size(), 1024)), nullptr));
  const bn_ptr e(BN_new());
  if (!n || !e || BN_set_word(e.get(), exponent) != 1)
    return openssl_error(errc::crypto_failure, "RSA public key");
  const auto bits = static_cast<unsigned>(BN_num_bits(n.get()));
  if (modulus.size() > 1024 || bits < rsa_bits_min || bits > rsa_bits_max)
    return make_error(errc::unsupported, "RSA public key: expected a modulus of 2048 to 4096 bits");
  if (exponent < rsa_exponent_min || exponent % 2 == 0 || BN_is_odd(n.get()) == 0)
    return make_error(
        errc::malformed,
        "RSA public key: expected an odd exponent of at least 65537 and an odd modulus");
  const param_bld_ptr builder(OSSL_PARAM_BLD_new());
  if (!builder || OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) != 1)
    return openssl_error(errc::crypto_failure, "RSA public key");
  const auto numbers = std::to_string(exponent) + " " + std::string(as_text(modulus));
  return recently_parsed<key>(as_bytes(numbers), [&] {
    return from_params(key_type::rsa, builder.get(), "RSA public key");
  });
}

result<key> ec_public_key(key_type curve, byte_view x, byte_view y) {
  if (curve != key_type::p256 && curve != key_type::p384)
    return make_error(errc::unsupported, "EC public key: expected P-256 or P-384");
  const auto size = field_bytes(curve);
  if (x.empty() || y.empty() || x.size() > size || y.size() > size)
    return make_error(errc::malformed,
                      "EC public key: expected coordinates of at most the field size");
  bytes point(1 + 2 * size, 0);
  point[0] = 0x04; // uncompressed (SEC 1, 2.3.3)
  std::memcpy(point.data() + 1 + (size - x.size()), x.data(), x.size());
  std::memcpy(point.data() + 1 + size + (size - y.size()), y.data(), y.size());
  const param_bld_ptr builder(OSSL_PARAM_BLD_new());
  if (!builder ||
      OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve_name(curve),
                                      0) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                       point.size()) != 1)
    return openssl_error(errc::crypto_failure, "EC public key");
  // The size of the point implies the curve.
  return recently_parsed<key>(point,
                              [&] { return from_params(curve, builder.get(), "EC public key"); });
}

result<bytes> p256_spki_of(byte_view x, byte_view y) {
  const auto size = field_bytes(key_type::p256);
  if (x.size() != size || y.size() != size)
    return make_error(errc::malformed, "P-256 key: expected coordinates of 32 octets");
  bytes out;
  out.reserve(p256_spki_bytes);
  out.insert(out.end(), p256_spki_head.begin(), p256_spki_head.end());
  out.insert(out.end(), x.begin(), x.end());
  out.insert(out.end(), y.begin(), y.end());
  if (!is_on_p256(byte_view(out).last(p256_point_bytes)))
    return openssl_error(errc::malformed, "P-256 key: expected a point of the curve");
  return out;
}

result<rsa_numbers> rsa_numbers_of(const key& k) {
  if (k.type() != key_type::rsa)
    return make_error(errc::unsupported, "expected an RSA key");
  if (auto known = rsa_numbers_in(k.state()->spki))
    return *std::move(known);
  const auto number = [&](const char* name) -> result<bytes> {
    BIGNUM* raw = nullptr;
    if (EVP_PKEY_get_bn_param(k.handle(), name, &raw) != 1)
      return openssl_error(errc::crypto_failure, "RSA numbers");
    const bn_ptr value(raw);
    bytes out(static_cast<std::size_t>(BN_num_bytes(value.get())));
    BN_bn2bin(value.get(), out.data());
    return out;
  };
  CUSTOS_TRY(auto n, number(OSSL_PKEY_PARAM_RSA_N));
  CUSTOS_TRY(auto e, number(OSSL_PKEY_PARAM_RSA_E));
  return rsa_numbers{std::move(n), std::move(e)};
}

result<ec_point> ec_point_of(const key& k) {
  const auto type = k.type();
  if (type != key_type::p256 && type != key_type::p384)
    return make_error(errc::unsupported, "expected a P-256 or P-384 key");
  const auto size = field_bytes(type);
  const auto halves = [size](byte_view both) {
    return ec_point{to_bytes(both.first(size)), to_bytes(both.last(size))};
  };
  if (const byte_view known = k.state()->spki; !known.empty())
    return halves(known.last(2 * size));
  // One call for the point; OpenSSL computes everything anew for each coordinate asked for.
  std::array<std::uint8_t, 1 + 2 * 48> point{};
  std::size_t point_bytes = 0;
  if (EVP_PKEY_get_octet_string_param(k.handle(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                      point.size(), &point_bytes) == 1 &&
      point_bytes == 1 + 2 * size && point[0] == 0x04)
    return halves(byte_view(point).subspan(1, 2 * size));
  // The key came with a compressed point.
  const auto coordinate = [&](const char* name) -> result<bytes> {
    BIGNUM* raw = nullptr;
    if (EVP_PKEY_get_bn_param(k.handle(), name, &raw) != 1)
      return openssl_error(errc::crypto_failure, "EC coordinates");
    const bn_ptr value(raw);
    bytes out(size);
    if (BN_bn2binpad(value.get(), out.data(), static_cast<int>(out.size())) < 0)
      return openssl_error(errc::crypto_failure, "EC coordinates");
    return out;
  };
  CUSTOS_TRY(auto x, coordinate(OSSL_PKEY_PARAM_EC_PUB_X));
  CUSTOS_TRY(auto y, coordinate(OSSL_PKEY_PARAM_EC_PUB_Y));
  return ec_point{std::move(x), std::move(y)};
}

} // namespace custos::crypto
