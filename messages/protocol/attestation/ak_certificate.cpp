#include "messages/protocol/attestation/ak_certificate.hpp"

#include "adapters/crypto/spki.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

namespace custos::attestation {

namespace {

constexpr std::uint8_t extension_version = 1;
constexpr std::size_t part_bytes_max = 16384;
constexpr std::size_t named_parts = 3;
/// ub-common-name (RFC 5280, appendix A.1): a host id may be longer.
constexpr std::string_view certificate_key_label = "custos-ak-certificate-v1";
constexpr std::size_t gcm_nonce_bytes = 12;
constexpr std::size_t tag_bytes = 16;

error ak_error(std::string message) {
  return check_error("ak-certificate", "/ak_certificate", std::move(message));
}

/// version(1) || parts, each length(2, big-endian) || octets: host id, TPMT_PUBLIC, EK SPKI, EK
/// chain.
result<std::vector<bytes>> parts_of(byte_view extension) {
  std::vector<bytes> out;
  octet_reader in(extension);
  if (in.number(1) != extension_version)
    return ak_error("the AK certificate has an extension of another version");
  while (in.left() > 0) {
    const auto part = in.part(2);
    if (!in.ok() || part.size() > part_bytes_max ||
        out.size() == named_parts + ek_chain_certificates_max)
      return ak_error("the AK certificate's extension is cut short");
    out.push_back(to_bytes(part));
  }
  if (out.size() < named_parts)
    return ak_error("the AK certificate's extension is cut short");
  return out;
}

} // namespace

result<crypto::certificate> issue_ak_certificate(const ak_identity& who, const crypto::key& ca_key,
                                                 const crypto::certificate& ca) {
  octet_writer extension;
  extension.number(extension_version, 1).part(as_bytes(who.host), 2);
  extension.part(who.ak.marshalled, 2).part(who.ek_spki, 2);
  for (const auto& der : who.ek_chain)
    extension.part(der, 2);
  crypto::certificate_request request;
  request.common_name = who.host.substr(0, crypto::common_name_chars_max); // for people
  request.not_before = who.not_before;
  request.not_after = who.not_after;
  request.extensions.push_back({ak_extension_oid, extension.take()});
  return crypto::issue_certificate(request, who.ak.key, ca_key, &ca);
}

result<ak_identity> read_ak_certificate(byte_view der, const crypto::key& ca_key,
                                        const std::vector<crypto::certificate>& former_cas) {
  auto cert = crypto::read_own_certificate(der, ca_key, ak_extension_oid);
  const bool is_from_former_ca = !cert;
  for (auto former = former_cas.begin(); !cert && former != former_cas.end(); ++former)
    cert = crypto::read_own_certificate(der, former->public_key(), ak_extension_oid);
  if (!cert)
    return ak_error(cert.failure().code == errc::malformed
                        ? cert.failure().message
                        : "the AK certificate was not issued by this cluster");
  if (!cert->extension)
    return ak_error("the AK certificate lacks our extension");
  CUSTOS_TRY(auto parts, parts_of(*cert->extension));
  const auto certified = crypto::public_key_from_spki(cert->spki);
  if (!certified)
    return ak_error("the AK certificate's " + certified.failure().message);
  auto area = tpm::parse_certified_public(parts[1], *certified);
  if (!area)
    return ak_error("the AK certificate's extension: " + area.failure().message);
  // The key was judged when it was enrolled; flaws become known later.
  if (auto good = tpm::check_generator(*area); !good)
    return ak_error("enrol another attestation key: " + good.failure().message);
  ak_identity out;
  out.host = as_text(parts[0]);
  out.ak = *std::move(area);
  out.ek_spki = std::move(parts[2]);
  out.ek_chain.assign(std::make_move_iterator(parts.begin() + named_parts),
                      std::make_move_iterator(parts.end()));
  out.not_before = cert->not_before;
  out.not_after = cert->not_after;
  out.is_from_former_ca = is_from_former_ca;
  return out;
}

result<bytes> endorsement_key_named_by(byte_view der) {
  CUSTOS_TRY(const auto certificate, crypto::certificate_from_der(der));
  CUSTOS_TRY(auto parts,
             parts_of(crypto::extension_of(certificate, ak_extension_oid).value_or(bytes())));
  return std::move(parts[2]);
}

result<bytes> encrypt_ak_certificate(byte_view secret, byte_view der) {
  const auto key =
      crypto::digest(crypto::hash_alg::sha256, {as_bytes(certificate_key_label), secret});
  const auto nonce = crypto::random_bytes(gcm_nonce_bytes);
  CUSTOS_TRY(const auto sealed, crypto::aes256_gcm_seal(key, nonce, {}, der));
  return octet_writer().octets(nonce).octets(sealed.ciphertext).octets(sealed.tag).take();
}

result<bytes> decrypt_ak_certificate(byte_view secret, byte_view encrypted) {
  if (encrypted.size() < gcm_nonce_bytes + tag_bytes)
    return ak_error("the encrypted AK certificate is cut short");
  const auto key =
      crypto::digest(crypto::hash_alg::sha256, {as_bytes(certificate_key_label), secret});
  const auto body =
      encrypted.subspan(gcm_nonce_bytes, encrypted.size() - gcm_nonce_bytes - tag_bytes);
  CUSTOS_TRY(const auto der, crypto::aes256_gcm_open(key, encrypted.first(gcm_nonce_bytes), {},
                                                     body, encrypted.last(tag_bytes)));
  return to_bytes(der.reveal_secret()); // a certificate is no secret, the way here was
}

} // namespace custos::attestation
