#include "adapters/crypto/internal.hpp"

#include <cstring>

namespace custos::crypto {

using namespace internal;

namespace {

/// Octets of the largest signature made here: RSA of 4096 bits.
constexpr std::size_t signature_bytes_max = 512;

/// ECDSA takes the digest as it is, and has a padding of 0.
bool set_padding(EVP_PKEY_CTX* context, hash_alg alg, int padding, int salt) {
  return padding == 0 || (EVP_PKEY_CTX_set_rsa_padding(context, padding) == 1 &&
                          EVP_PKEY_CTX_set_signature_md(context, md_of(alg)) == 1 &&
                          (padding != RSA_PKCS1_PSS_PADDING ||
                           EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt) == 1));
}

result<bytes> sign(const key& k, hash_alg alg, byte_view message, int rsa_padding = 0) {
  const auto context = k.state()->signing.copy(k.handle(), EVP_PKEY_sign_init);
  const auto hash = digest(alg, {message});
  bytes out(signature_bytes_max);
  std::size_t size = out.size();
  if (!context || !set_padding(context.get(), alg, rsa_padding, RSA_PSS_SALTLEN_DIGEST) ||
      EVP_PKEY_sign(context.get(), out.data(), &size, hash.data(), hash.size()) != 1)
    return openssl_error(errc::crypto_failure, "signing failed");
  out.resize(size);
  return out;
}

bool verify_hash(const key& k, hash_alg alg, byte_view hash, byte_view signature, int rsa_padding,
                 int salt = RSA_PSS_SALTLEN_AUTO) {
  const auto context = k.state()->verifying.copy(k.handle(), EVP_PKEY_verify_init);
  if (context && set_padding(context.get(), alg, rsa_padding, salt) &&
      EVP_PKEY_verify(context.get(), signature.data(), signature.size(), hash.data(),
                      hash.size()) == 1)
    return true;
  ERR_clear_error();
  return false;
}

} // namespace

result<bytes> ecdsa_sign(const key& k, hash_alg alg, byte_view message) {
  const auto size = field_bytes(k.type());
  if (size == 0)
    return make_error(errc::invalid_argument, "ECDSA: expected a P-256 or P-384 key");
  CUSTOS_TRY(const bytes der, sign(k, alg, message));
  const unsigned char* p = der.data();
  const ecdsa_sig_ptr parsed(d2i_ECDSA_SIG(nullptr, &p, static_cast<long>(der.size())));
  bytes out(2 * size);
  if (!parsed ||
      BN_bn2binpad(ECDSA_SIG_get0_r(parsed.get()), out.data(), static_cast<int>(size)) < 0 ||
      BN_bn2binpad(ECDSA_SIG_get0_s(parsed.get()), out.data() + size, static_cast<int>(size)) < 0)
    return openssl_error(errc::crypto_failure, "ECDSA signature encoding failed");
  return out;
}

bool ecdsa_verify(const key& k, hash_alg alg, byte_view message, byte_view r_s) {
  const auto size = field_bytes(k.type());
  if (size == 0 || r_s.size() != 2 * size)
    return false;
  bn_ptr r(BN_bin2bn(r_s.data(), static_cast<int>(size), nullptr));
  bn_ptr s(BN_bin2bn(r_s.data() + size, static_cast<int>(size), nullptr));
  // Zero r or s is what CVE-2022-21449 was about; OpenSSL checks the range again while verifying.
  if (!r || !s || BN_is_zero(r.get()) == 1 || BN_is_zero(s.get()) == 1)
    return false;
  const ecdsa_sig_ptr signature(ECDSA_SIG_new());
  if (!signature || ECDSA_SIG_set0(signature.get(), r.get(), s.get()) != 1)
    return false;
  // Owned by the signature from here on.
  static_cast<void>(r.release());
  static_cast<void>(s.release());
  std::array<unsigned char, 160> der{};
  const int der_size = i2d_ECDSA_SIG(signature.get(), nullptr);
  if (der_size <= 0 || static_cast<std::size_t>(der_size) > der.size())
    return false;
  unsigned char* p = der.data();
  i2d_ECDSA_SIG(signature.get(), &p);
  return verify_hash(k, alg, digest(alg, {message}),
                     {der.data(), static_cast<std::size_t>(der_size)}, 0);
}

bool rsassa_verify(const key& k, hash_alg alg, byte_view message, byte_view signature) {
  return k.type() == key_type::rsa &&
         verify_hash(k, alg, digest(alg, {message}), signature, RSA_PKCS1_PADDING);
}

bool rsapss_verify(const key& k, hash_alg alg, byte_view message, byte_view signature,
                   pss_salt salt) {
  return k.type() == key_type::rsa &&
         verify_hash(k, alg, digest(alg, {message}), signature, RSA_PKCS1_PSS_PADDING,
                     salt == pss_salt::any ? RSA_PSS_SALTLEN_AUTO : RSA_PSS_SALTLEN_DIGEST);
}

result<bytes> rsassa_sign(const key& k, hash_alg alg, byte_view message) {
  if (k.type() != key_type::rsa)
    return make_error(errc::invalid_argument, "RSASSA: expected an RSA key");
  return sign(k, alg, message, RSA_PKCS1_PADDING);
}

result<bytes> rsapss_sign(const key& k, hash_alg alg, byte_view message) {
  if (k.type() != key_type::rsa)
    return make_error(errc::invalid_argument, "RSASSA-PSS: expected an RSA key");
  return sign(k, alg, message, RSA_PKCS1_PSS_PADDING);
}

result<bytes> rsa_oaep_encrypt(const key& k, hash_alg alg, byte_view label, byte_view plaintext) {
  const pkey_ctx_ptr context(k ? EVP_PKEY_CTX_new_from_pkey(nullptr, k.handle(), nullptr)
                               : nullptr);
  std::string name = md_name_of(alg);
  bytes label_copy = to_bytes(label);
  int padding = RSA_PKCS1_OAEP_PADDING;
  const std::array<OSSL_PARAM, 5> params{
      OSSL_PARAM_construct_int(OSSL_PKEY_PARAM_PAD_MODE, &padding),
      OSSL_PARAM_construct_utf8_string(OSSL_ASYM_CIPHER_PARAM_OAEP_DIGEST, name.data(), 0),
      OSSL_PARAM_construct_utf8_string(OSSL_ASYM_CIPHER_PARAM_MGF1_DIGEST, name.data(), 0),
      OSSL_PARAM_construct_octet_string(OSSL_ASYM_CIPHER_PARAM_OAEP_LABEL, label_copy.data(),
                                        label_copy.size()),
      OSSL_PARAM_construct_end()};
  std::size_t size = 0;
  if (!context || k.type() != key_type::rsa ||
      EVP_PKEY_encrypt_init_ex(context.get(), params.data()) != 1 ||
      EVP_PKEY_encrypt(context.get(), nullptr, &size, plaintext.data(), plaintext.size()) != 1)
    return openssl_error(errc::crypto_failure, "RSA-OAEP encryption failed");
  bytes out(size);
  if (EVP_PKEY_encrypt(context.get(), out.data(), &size, plaintext.data(), plaintext.size()) != 1)
    return openssl_error(errc::crypto_failure, "RSA-OAEP encryption failed");
  out.resize(size);
  return out;
}

result<secret_bytes> ecdh(const key& own_private, const key& peer_public) {
  if (field_bytes(own_private.type()) == 0 || own_private.type() != peer_public.type())
    return make_error(errc::invalid_argument,
                      "ECDH: expected two keys of the same curve, P-256 or P-384");
  const pkey_ctx_ptr context(EVP_PKEY_CTX_new_from_pkey(nullptr, own_private.handle(), nullptr));
  secret_bytes out(field_bytes(own_private.type()));
  std::size_t size = out.size();
  // The peer is not validated once more: every way to make a `key` judges that the point is on its
  // curve, and on P-256 and P-384 (cofactor 1) every point but infinity, of which the derivation
  // fails, then has the right order (NIST SP 800-56A, 5.6.2.3.4). OpenSSL would multiply by the
  // order, which takes as long as the derivation.
  if (!context || EVP_PKEY_derive_init(context.get()) != 1 ||
      EVP_PKEY_derive_set_peer_ex(context.get(), peer_public.handle(), 0) != 1 ||
      EVP_PKEY_derive(context.get(), out.writable_secret().data(), &size) != 1 ||
      size != out.size())
    return openssl_error(errc::crypto_failure, "ECDH failed");
  return out;
}

bool verify_digest(const key& k, hash_alg alg, byte_view digest, byte_view signature) {
  return k.type() != key_type::other && digest.size() == digest_size(alg) &&
         verify_hash(k, alg, digest, signature, k.type() == key_type::rsa ? RSA_PKCS1_PADDING : 0);
}

std::array<std::uint8_t, 20> subject_key_id(const key& k) {
  std::array<std::uint8_t, 20> out{};
  const bytes spki = k.spki_der();
  const unsigned char* p = spki.data();
  X509_PUBKEY* const parsed = d2i_X509_PUBKEY(nullptr, &p, static_cast<long>(spki.size()));
  const unsigned char* bits = nullptr;
  int size = 0;
  if (parsed != nullptr && X509_PUBKEY_get0_param(nullptr, &bits, &size, nullptr, parsed) == 1)
    digest_into(hash_alg::sha1, {{bits, static_cast<std::size_t>(size)}}, out);
  X509_PUBKEY_free(parsed);
  ERR_clear_error();
  return out;
}

} // namespace custos::crypto
