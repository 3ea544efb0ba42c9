#include "actors/integrations/envelope.hpp"

#include "adapters/octets/octets.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

namespace custos::integrations {

namespace {

constexpr std::uint8_t envelope_version = 1;
constexpr std::size_t envelope_salt_bytes = 24;
/// Each value has its own key, so the nonce can be constant.
constexpr std::array<std::uint8_t, keyprovider::nonce_bytes> envelope_nonce{};

result<crypto::secret_bytes> value_key(const crypto::secret_bytes& key, byte_view salt) {
  return crypto::hkdf_sha256(key.reveal_secret(), salt, as_bytes("custos envelope 1"),
                             keyprovider::fresh_key_bytes);
}

} // namespace

result<bytes> seal_envelope(byte_view key_ciphertext, const crypto::secret_bytes& key,
                            byte_view purpose, byte_view value) {
  const auto salt = crypto::random_bytes(envelope_salt_bytes);
  CUSTOS_TRY(const auto derived, value_key(key, salt));
  CUSTOS_TRY(const auto sealed,
             crypto::aes256_gcm_seal(derived.reveal_secret(), envelope_nonce, purpose, value));
  octet_writer out;
  out.number(envelope_version, 1).part(key_ciphertext, 2).octets(salt).octets(sealed.tag);
  return out.octets(sealed.ciphertext).take();
}

result<envelope> parse_envelope(byte_view sealed) {
  octet_reader in(sealed);
  const auto version = in.number(1);
  envelope out;
  out.key_ciphertext = in.part(2);
  out.salt = in.take(envelope_salt_bytes);
  out.tag = in.take(keyprovider::tag_bytes);
  if (!in.ok() || version != envelope_version)
    return make_error(errc::malformed, "the ciphertext is damaged, or was not created by Custos");
  out.body = in.take(in.left());
  return out;
}

result<crypto::secret_bytes> open_envelope(const envelope& parts, const crypto::secret_bytes& key,
                                           byte_view purpose) {
  CUSTOS_TRY(const auto derived, value_key(key, parts.salt));
  auto value = crypto::aes256_gcm_open(derived.reveal_secret(), envelope_nonce, purpose, parts.body,
                                       parts.tag);
  if (!value)
    return make_error(errc::invalid_argument, "the ciphertext is damaged, or was created with a "
                                              "different key name or context");
  return value;
}

} // namespace custos::integrations
