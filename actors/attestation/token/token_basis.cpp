#include "actors/attestation/token/token_basis.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

constexpr std::uint8_t basis_version = 1;
constexpr std::size_t basis_digest_bytes = 16;

// The flags share one byte with certificate_dates.
constexpr unsigned basis_dates_mask = 0x03;
constexpr unsigned basis_sha1_flag = 0x04;
constexpr unsigned basis_relaxed_flag = 0x08;
constexpr unsigned basis_crls_flag = 0x10;
constexpr unsigned basis_indirect_flag = 0x20;

} // namespace

bytes basis_digest(byte_view data) {
  const auto digest = crypto::sha256(data);
  return to_bytes(byte_view(digest).first(basis_digest_bytes));
}

std::string basis_serial(std::string_view hex) {
  const auto first = hex.find_first_not_of('0');
  return std::string(first == std::string_view::npos ? "0"
                                                     : hex.substr(first, basis_text_bytes_max));
}

bytes encode_basis(const token_basis& basis) {
  const auto& tpm = basis.tpm;
  const unsigned flags =
      static_cast<unsigned>(tpm.needs_dates) | (tpm.needs_sha1 ? basis_sha1_flag : 0) |
      (tpm.needs_relaxed_profile ? basis_relaxed_flag : 0) |
      (tpm.crls_checked ? basis_crls_flag : 0) | (tpm.needs_indirect_crl ? basis_indirect_flag : 0);
  octet_writer out;
  const auto write_text = [&out](std::string_view value) {
    out.part(as_bytes(value.substr(0, basis_text_bytes_max)), 1);
  };
  out.number(basis_version, 1).number(basis.revision, 8).part(basis.image, 1);
  out.number(flags, 1).part(tpm.anchor, 1);
  write_text(tpm.manufacturer);
  write_text(tpm.model);
  write_text(tpm.firmware);
  for (const auto& link : tpm.path) {
    out.number(link.issuer, 4);
    write_text(link.serial);
  }
  return out.take();
}

std::optional<token_basis> decode_basis(byte_view encoded) {
  octet_reader in(encoded);
  if (in.number(1) != basis_version)
    return std::nullopt;
  token_basis out;
  auto& tpm = out.tpm;
  out.revision = in.number(8);
  out.image = to_bytes(in.part(1));
  const auto flags = in.number(1);
  tpm.needs_dates = static_cast<certificate_dates>(flags & basis_dates_mask);
  tpm.needs_sha1 = (flags & basis_sha1_flag) != 0;
  tpm.needs_relaxed_profile = (flags & basis_relaxed_flag) != 0;
  tpm.crls_checked = (flags & basis_crls_flag) != 0;
  tpm.needs_indirect_crl = (flags & basis_indirect_flag) != 0;
  tpm.anchor = to_bytes(in.part(1));
  tpm.manufacturer = as_text(in.part(1));
  tpm.model = as_text(in.part(1));
  tpm.firmware = as_text(in.part(1));
  while (in.left() > 0) {
    auto& link = tpm.path.emplace_back();
    link.issuer = static_cast<std::uint32_t>(in.number(4));
    link.serial = as_text(in.part(1));
  }
  if (!in.ok())
    return std::nullopt;
  return out;
}

} // namespace custos::attestation
