#pragma once
// The facts that a token was granted on. The token carries them, so that any node can compare them
// with a later configuration without asking the host to attest again. The encoding is compact
// because every key request sends and hashes the whole token. Pure.

#include "messages/bytes.hpp"
#include "messages/config.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::attestation {

/// Texts and serial numbers are cut to this length. A denial holds at most 64 bytes, so a text that
/// was cut never matches one.
inline constexpr std::size_t basis_text_bytes_max = 65;
/// Upper bound of an encoded basis, with room for later versions.
inline constexpr std::size_t basis_bytes_max = 2048;

/// Identifies a certificate in the way that a CRL does.
struct certificate_ref {
  std::uint32_t issuer = 0; ///< crypto::issuer_name_hash()
  std::string serial;       ///< basis_serial()
  friend bool operator==(const certificate_ref&, const certificate_ref&) = default;
};

/// Describes a TPM, and the certification path that made it trusted.
struct tpm_basis {
  std::string manufacturer, model, firmware;
  /// The EK certificate, if the host sent one, and then the intermediates below the anchor.
  std::vector<certificate_ref> path;
  bytes anchor; ///< basis_digest() of its DER; empty if the key is trusted only as a listed key
  certificate_dates needs_dates = certificate_dates::enforced;
  bool needs_sha1 = false;
  bool needs_relaxed_profile = false;
  bool crls_checked = false;       ///< the path met require_crls
  bool needs_indirect_crl = false; ///< it did so with the help of an indirect CRL
  friend bool operator==(const tpm_basis&, const tpm_basis&) = default;
};

struct token_basis {
  std::uint64_t revision = 0; ///< of the configuration that the evidence was appraised against
  bytes image;                ///< from image_digests
  tpm_basis tpm;
  friend bool operator==(const token_basis&, const token_basis&) = default;
};

/// Returns the first 16 bytes of the SHA-256 of `data`.
bytes basis_digest(byte_view data);
/// Returns a serial number in hex without leading zeros, cut to basis_text_bytes_max.
std::string basis_serial(std::string_view hex);

bytes encode_basis(const token_basis& basis);
/// Returns nullopt for an encoding that this release does not know.
std::optional<token_basis> decode_basis(byte_view encoded);

} // namespace custos::attestation
