#include "actors/host/agent/short_certificate.hpp"

#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"

namespace custos::host {

namespace {

constexpr std::string_view short_form_magic = "CAC1";
/// The extension has a version, then the host, the AK and the EK, and then the chain.
constexpr unsigned parts_before_chain = 3;

byte_view chain_in(byte_view extension) {
  octet_reader in(extension);
  in.take(1);
  for (unsigned i = 0; i < parts_before_chain; ++i)
    in.part(2);
  return in.take(in.left());
}

} // namespace

bytes shorten_ak_certificate(const bytes& certificate) {
  const auto parsed = crypto::certificate_from_der(certificate);
  if (!parsed)
    return certificate;
  const auto extension =
      crypto::extension_of(*parsed, attestation::ak_extension_oid).value_or(bytes());
  const auto chain = chain_in(extension);
  const auto at = as_text(certificate).find(as_text(chain));
  if (chain.empty() || at == std::string_view::npos)
    return certificate;
  return octet_writer()
      .octets(as_bytes(short_form_magic))
      .octets(crypto::sha256(certificate))
      .part(byte_view(certificate).first(at), 2)
      .octets(byte_view(certificate).subspan(at + chain.size()))
      .take();
}

bool is_short_ak_certificate(byte_view stored) {
  return as_text(stored).starts_with(short_form_magic);
}

std::optional<bytes> restore_ak_certificate(byte_view stored, const tpm::ek_credentials& ek) {
  octet_reader in(stored);
  in.take(short_form_magic.size());
  const auto digest = in.take(crypto::sha256_digest().size());
  const auto before = in.part(2);
  const auto leaf = crypto::certificate_from_nv(ek.certificate);
  if (!is_short_ak_certificate(stored) || !in.ok() || !leaf)
    return std::nullopt;
  octet_writer out;
  out.octets(before).part(leaf->der(), 2);
  for (const auto& intermediate : ek.intermediates)
    out.part(intermediate, 2);
  out.octets(in.take(in.left()));
  if (!crypto::equal(crypto::sha256(out.view()), digest))
    return std::nullopt;
  return out.take();
}

} // namespace custos::host
