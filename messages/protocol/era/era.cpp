#include "messages/protocol/era/era.hpp"

#include "adapters/octets/octets.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

constexpr std::uint8_t era_format = 1;
constexpr std::size_t era_id_bytes = era_id_digits / 2;
constexpr std::size_t era_signer_bytes_max = 255;
constexpr std::size_t era_proof_chars_max = 2048;

/// The label keeps a signature from passing as a certificate or a backup.
std::string signed_part_of(std::string_view proof) {
  return "custos-era-1\n" + std::string(proof.substr(0, proof.find('.')));
}

error no_era_proof() {
  return field_error(errc::malformed, era_header, "expected the proof of an era");
}

} // namespace

bool era_facts::has_ended(std::string_view id) const {
  return std::ranges::find(ended, id) != ended.end();
}

void era_facts::merge(const era_facts& other) {
  number = std::max(number, other.number);
  for (const auto& id : other.ended)
    if (!has_ended(id))
      ended.push_back(id);
  if (ended.size() > ended_eras_max)
    ended.erase(ended.begin(), ended.end() - ended_eras_max);
}

void era_facts::end(const std::string& id, const era_facts& its) {
  merge(its);
  merge({its.number + 1, {id}});
}

std::string era_signer_of(const crypto::certificate& ca) {
  return crypto::base64url(ca.spki_der());
}

result<signed_era> sign_era(const std::string& id, const era_facts& facts,
                            const crypto::key& ca_key) {
  CUSTOS_TRY(const auto ids, crypto::from_hex(id + text::joined(facts.ended, "")));
  const auto signer = ca_key.spki_der();
  octet_writer out;
  out(era_format, static_cast<std::uint32_t>(facts.number), sized<std::uint8_t>(signer));
  out.rest(ids);
  auto proof = crypto::base64url(out.take());
  CUSTOS_TRY(const auto signature,
             crypto::ecdsa_sign(ca_key, crypto::hash_alg::sha256, as_bytes(signed_part_of(proof))));
  return parse_era(proof.append(".").append(crypto::base64url(signature)));
}

result<signed_era> parse_era(std::string_view proof) {
  if (proof.size() > era_proof_chars_max || proof.find('.') == std::string_view::npos)
    return no_era_proof();
  const auto octets = crypto::from_base64url(proof.substr(0, proof.find('.')));
  if (!octets)
    return no_era_proof();
  octet_reader in(*octets);
  std::uint8_t format = 0;
  std::uint32_t number = 0;
  bytes signer;
  bytes ids;
  in(format, number, sized<std::uint8_t>(signer, era_signer_bytes_max));
  in.rest(ids);
  if (!in.finish() || format != era_format || ids.empty() || ids.size() % era_id_bytes != 0 ||
      ids.size() > (ended_eras_max + 1) * era_id_bytes)
    return no_era_proof();
  const auto digits = crypto::hex(ids);
  signed_era out{
      digits.substr(0, era_id_digits), {number}, crypto::base64url(signer), std::string(proof)};
  for (auto at = era_id_digits; at < digits.size(); at += era_id_digits)
    out.facts.ended.push_back(digits.substr(at, era_id_digits));
  if (out.facts.has_ended(out.id))
    return no_era_proof();
  return out;
}

bool has_valid_signature(const signed_era& era) {
  const auto signer = crypto::from_base64url(era.signer);
  const auto key = signer ? crypto::public_key_from_spki(*signer) : signer.failure();
  const auto signature = crypto::from_base64url(era.proof.substr(era.proof.find('.') + 1));
  return key && signature &&
         crypto::ecdsa_verify(*key, crypto::hash_alg::sha256, as_bytes(signed_part_of(era.proof)),
                              *signature);
}

error ended_by(const signed_era& successor) {
  auto out = make_error(
      errc::unavailable,
      "this server belongs to an ended era: the site was restored or recovered without it, as "
      "cluster " +
          successor.id +
          ". Use the new servers. To add this one to them, first run "
          "`custos server set-aside` on it");
  out.check = "cluster-out-of-service";
  return out;
}

} // namespace custos::protocol
