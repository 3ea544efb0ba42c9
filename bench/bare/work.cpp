#include "bench/bare/work.hpp"

#include <cstdlib>

namespace custos::bare {

namespace {

using crypto::hash_alg;
using crypto::key_type;

constexpr std::size_t key_bytes = 32, nonce_bytes = 12;
constexpr std::size_t quote_bytes = 145, claims_bytes = 1400, record_bytes = 400;

void must_hold(bool done) {
  if (!done)
    std::abort();
}

/// Both the ciphertext and the JWE: a fresh key, wrapped, encrypts the host's.
void seal(byte_view wrapping_key, const crypto::secret_bytes& key) {
  const auto fresh = crypto::random_secret(key_bytes);
  must_hold(crypto::aes_kw_wrap(wrapping_key, fresh.reveal_secret()).ok());
  must_hold(crypto::aes256_gcm_seal(fresh.reveal_secret(), crypto::random_bytes(nonce_bytes), {},
                                    key.reveal_secret())
                .ok());
}

std::string chained_record() {
  std::string line(record_bytes, 'x');
  crypto::sha256(as_bytes(line));
  return line;
}

} // namespace

work::work(key_type attestation_key)
    : attestation_key_(attestation_key == key_type::rsa ? *crypto::generate_rsa(2048)
                                                        : *crypto::generate_p256()),
      token_key_(*crypto::generate_p256()), secret_(crypto::random_secret(key_bytes)),
      quote_(quote_bytes),
      signature_(attestation_key == key_type::rsa
                     ? *crypto::rsassa_sign(attestation_key_, hash_alg::sha256, quote_)
                     : *crypto::ecdsa_sign(attestation_key_, hash_alg::sha256, quote_)),
      claims_(claims_bytes),
      wrapped_(*crypto::aes_kw_wrap(secret_.reveal_secret(), secret_.reveal_secret())),
      sealed_(*crypto::aes256_gcm_seal(secret_.reveal_secret(), bytes(nonce_bytes), {},
                                       bytes(key_bytes))) {}

void work::challenge() const {
  crypto::hmac_sha256(secret_.reveal_secret(), {crypto::random_bytes(key_bytes)});
}

void work::evidence(std::string_view request) const {
  crypto::hmac_sha256(secret_.reveal_secret(), {crypto::sha256(as_bytes(request))});
  must_hold(attestation_key_.type() == key_type::rsa
                ? crypto::rsassa_verify(attestation_key_, hash_alg::sha256, quote_, signature_)
                : crypto::ecdsa_verify(attestation_key_, hash_alg::sha256, quote_, signature_));
  must_hold(crypto::ecdsa_sign(token_key_, hash_alg::sha256, claims_).ok());
}

std::string work::generate(std::string_view request) const {
  crypto::sha256(as_bytes(request));
  const auto key = crypto::random_secret(key_bytes);
  seal(secret_.reveal_secret(), key);
  seal(secret_.reveal_secret(), key);
  return chained_record();
}

std::string work::decrypt(std::string_view request) const {
  crypto::sha256(as_bytes(request));
  const auto fresh = crypto::aes_kw_unwrap(secret_.reveal_secret(), wrapped_);
  must_hold(fresh.ok());
  const auto key = crypto::aes256_gcm_open(fresh->reveal_secret(), bytes(nonce_bytes), {},
                                           sealed_.ciphertext, sealed_.tag);
  must_hold(key.ok());
  seal(secret_.reveal_secret(), *key);
  return chained_record();
}

} // namespace custos::bare
