#include "actors/coordinator/hosts/tpm_challenge.hpp"

#include "messages/host_identity.hpp"
#include "messages/protocol/host_join.hpp"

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

result<protocol::key_challenge> challenge_for(byte_view key, const claimant& who,
                                              const protocol::shown_key& ek,
                                              const std::string& ak_name) {
  CUSTOS_TRY(const auto ek_public, crypto::from_base64url(ek.ek_public));
  CUSTOS_TRY(const auto name, crypto::from_base64url(ak_name));
  CUSTOS_TRY(const auto made, make_tpm_challenge(key, who, ek_public, name));
  return protocol::key_challenge{crypto::base64url(made.id_object),
                                 crypto::base64url(made.encrypted_secret)};
}

result<proved_tpm> check_tpm_proofs(byte_view key, const claimant& who,
                                    const protocol::shown_tpm& shown) {
  const auto refusal = make_error(
      errc::forbidden,
      who.host + " has not proved that it has the TPM which it shows. Repeat the command");
  if (shown.keys.empty() || shown.keys.size() > tpm_keys_max || shown.keys.front().proof.empty())
    return refusal;
  CUSTOS_TRY(const auto ak_name, crypto::from_base64url(shown.ak_name));
  proved_tpm out{{}, crypto::hex(ak_name), shown.has_slow_keys};
  for (const auto& one : shown.keys) {
    if (one.proof.empty())
      continue;
    CUSTOS_TRY(const auto ek_public, crypto::from_base64url(one.ek_public));
    CUSTOS_TRY(const auto proof, crypto::from_base64url(one.proof));
    CUSTOS_TRY(const auto ek, tpm::parse_public(ek_public));
    const auto digest = crypto::sha256(ek.key.spki_der());
    if (!is_tpm_proof(key, who, digest, proof))
      return refusal;
    out.keys.push_back(crypto::hex(digest));
  }
  return out;
}

} // namespace custos::coordinator
