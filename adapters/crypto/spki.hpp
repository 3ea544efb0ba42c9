#pragma once
// Public keys and certificates, read and written without OpenSSL's decoders and encoders, which
// take a tenth of a millisecond and more for each: for the many certificates of a fleet. Pure.

#include "adapters/crypto/crypto.hpp"
#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace custos::crypto {

/// The SubjectPublicKeyInfo of a certificate (RFC 5280, 4.1) as it stands there; nothing if what is
/// in front of it is not in the form of DER. A view into `certificate_der`.
std::optional<byte_view> spki_of(byte_view certificate_der);

/// The same if it is a key of ours in the very octets that key::spki_der() gives for it: RSA as
/// rsaEncryption with NULL (RFC 3279, 2.3.1), or an uncompressed point on the named curve P-256 or
/// P-384 (RFC 5480, 2). Nothing otherwise: ask certificate::public_key(), which knows more forms.
///
/// It finds the key; it does not judge the certificate, nor whether the point is on its curve.
std::optional<byte_view> plain_spki_of(byte_view certificate_der);

/// The same of a SubjectPublicKeyInfo alone.
bool is_plain_spki(byte_view der);

/// What key::spki_der() gives for the P-256 key of these coordinates, of 32 octets each. The point
/// must be on the curve. No key is made of it, which takes a hundred times as long.
result<bytes> p256_spki_of(byte_view x, byte_view y);

/// The numbers of an RSA key in the plain form; nothing for any other.
std::optional<rsa_numbers> rsa_numbers_in(byte_view spki);
/// The reverse. The numbers are positive, without leading zeros, and of less than 32 KiB together.
bytes rsa_spki_of(const rsa_numbers& numbers);

/// In unix seconds.
struct validity {
  std::int64_t not_before = 0, not_after = 0;
};
/// Of a certificate that is in the form of DER up to its key; nothing for any other. It finds the
/// dates; it does not judge the certificate.
std::optional<validity> validity_of(byte_view certificate_der);

/// Views into the certificate that was read.
struct own_certificate {
  byte_view spki;
  std::int64_t not_before = 0, not_after = 0; ///< unix seconds
  std::optional<byte_view> extension;         ///< the value of the one that was asked for
};
/// A certificate that issue_certificate() made with the private key of `issuer`. The signature is
/// verified before anything inside is read; that it is ours is all that is judged.
/// Errors: malformed; crypto_failure, if that key did not sign it.
result<own_certificate> read_own_certificate(byte_view der, const key& issuer,
                                             std::string_view extension_oid);

/// PEM (RFC 7468) of these octets: lines of 64 characters.
std::string pem_of(std::string_view label, byte_view der);

} // namespace custos::crypto
