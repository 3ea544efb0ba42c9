#include "bench/load/packed_key.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

namespace custos::load {

namespace {

constexpr std::size_t number_bytes = 32;
constexpr std::uint8_t uncompressed_point = 4; // SEC 1, 2.3.3

struct key_part_deleter {
  void operator()(BIGNUM* n) const { BN_clear_free(n); }
  void operator()(EVP_PKEY_CTX* c) const { EVP_PKEY_CTX_free(c); }
  void operator()(OSSL_PARAM_BLD* b) const { OSSL_PARAM_BLD_free(b); }
  void operator()(OSSL_PARAM* p) const { OSSL_PARAM_free(p); }
};
template <class T>
using owned = std::unique_ptr<T, key_part_deleter>;

error failed() {
  return make_error(errc::crypto_failure, "a private key of the fleet is not one of P-256");
}

} // namespace

result<bytes> pack_key(const crypto::key& key) {
  if (key.type() != crypto::key_type::p256)
    return to_bytes(key.pkcs8_der().reveal_secret());
  BIGNUM* number = nullptr;
  EVP_PKEY_get_bn_param(key.handle(), OSSL_PKEY_PARAM_PRIV_KEY, &number);
  const owned<BIGNUM> scalar(number);
  CUSTOS_TRY(const auto point, crypto::ec_point_of(key));
  bytes out(number_bytes);
  if (!scalar || BN_bn2binpad(scalar.get(), out.data(), number_bytes) < 0)
    return failed();
  out.insert(out.end(), point.x.begin(), point.x.end());
  out.insert(out.end(), point.y.begin(), point.y.end());
  return out;
}

result<crypto::key> unpack_key(byte_view packed) {
  if (packed.size() != 3 * number_bytes)
    return crypto::private_key_from_pkcs8(packed);
  const owned<BIGNUM> scalar(BN_bin2bn(packed.data(), number_bytes, nullptr));
  std::array<std::uint8_t, 1 + 2 * number_bytes> point{uncompressed_point};
  std::copy(packed.begin() + number_bytes, packed.end(), point.begin() + 1);
  const owned<OSSL_PARAM_BLD> fields(OSSL_PARAM_BLD_new());
  const owned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr));
  if (!scalar || !fields || !context ||
      OSSL_PARAM_BLD_push_utf8_string(fields.get(), OSSL_PKEY_PARAM_GROUP_NAME, "prime256v1", 0) !=
          1 ||
      OSSL_PARAM_BLD_push_octet_string(fields.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                       point.size()) != 1 ||
      OSSL_PARAM_BLD_push_BN(fields.get(), OSSL_PKEY_PARAM_PRIV_KEY, scalar.get()) != 1)
    return failed();
  const owned<OSSL_PARAM> built(OSSL_PARAM_BLD_to_param(fields.get()));
  EVP_PKEY* key = nullptr;
  if (!built || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_KEYPAIR, built.get()) != 1)
    return failed();
  return crypto::key(std::shared_ptr<EVP_PKEY>(key, EVP_PKEY_free));
}

} // namespace custos::load
