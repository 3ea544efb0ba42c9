#pragma once
// Bundles of certificates as people put them together. OpenSSL's PEM reader skips, without an
// error, every block that is indented or has another label.

#include "adapters/crypto/x509.hpp"

namespace custos::crypto {

/// Returns every certificate in any sequence of PEM, TRUSTED CERTIFICATE, PKCS#7 and DER, whatever
/// its indentation and line ends. Other text, keys and lines that begin with # are skipped. Fails
/// with errc::malformed, naming the line, if a certificate cannot be read or there is none, and
/// with errc::too_large.
result<std::vector<certificate>> certificates_from_bundle(byte_view bundle,
                                                          std::size_t certificates_max = 16);

/// Returns the certificates in plain PEM.
std::string bundle_pem(const std::vector<certificate>& certificates);

} // namespace custos::crypto
