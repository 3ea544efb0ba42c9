#include "actors/coordinator/members/tpm_challenge.hpp"

#include "actors/protocol/host_join.hpp"

namespace custos::coordinator {

namespace {

crypto::secret_bytes challenge_secret(byte_view key, const claimant& who, byte_view ek_digest) {
  auto derived = crypto::hmac_sha256(key, {who.certificate, ek_digest, as_bytes(who.host)});
  crypto::secret_bytes out{byte_view(derived)};
  crypto::wipe(derived.data(), derived.size());
  return out;
}

} // namespace

result<tpm::credential> make_tpm_challenge(byte_view key, const claimant& who, byte_view ek_public,
                                           byte_view ak_name) {
  CUSTOS_TRY(const auto ek, tpm::parse_public(ek_public));
  CUSTOS_CHECK(tpm::check_endorsement_key(ek));
  const auto secret = challenge_secret(key, who, crypto::sha256(ek.key.spki_der()));
  return tpm::make_credential(ek, ak_name, secret.reveal_secret());
}

bool is_tpm_proof(byte_view key, const claimant& who, byte_view ek_spki_sha256, byte_view proof) {
  const auto secret = challenge_secret(key, who, ek_spki_sha256);
  return crypto::equal(protocol::tpm_proof(secret.reveal_secret(), who.certificate), proof);
}

} // namespace custos::coordinator
