#pragma once
// Questions about a CRL that can be answered without the certificate that it may revoke. The exact
// check of a certification path is in x509_path.hpp.

#include "adapters/crypto/x509.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace custos::crypto {

struct crl_summary {
  std::uint32_t issuer = 0; ///< compares with issuer_name_hash()
  bool indirect = false;    ///< it may list certificates of other issuers (RFC 5280, 5.2.5)
  bool complete = false;    ///< it is no delta, and covers every certificate of its issuer
  bool strong = false;      ///< it is signed with SHA-256 or better
  bool strong_if_sha1_allowed = false;
  unix_seconds last_update = 0;
  unix_seconds next_update = 0;
  std::vector<std::string> serials; ///< in the form of certificate::serial_hex()
};

/// Reads a list, which must not be empty. The signature is not verified.
crl_summary summarize(const certificate_revocation_list& list);

/// Returns a hash of the certificate's issuer name. Names that X.509 treats as equal have equal
/// hashes; different names rarely do.
std::uint32_t issuer_name_hash(const certificate& cert);

/// How a list relates to a certificate that may have issued it.
enum class crl_issuer_match : std::uint8_t {
  other_name,  ///< the list names a different issuer
  other_key,   ///< the name matches, but the certificate's key did not sign the list
  no_crl_sign, ///< it signed the list, but its key usage lacks cRLSign
  issued,
};
crl_issuer_match match_issuer(const certificate_revocation_list& list, const certificate& issuer);

/// Returns true if the list has an entry for the certificate. The signature is not verified.
bool lists_certificate(const certificate_revocation_list& list, const certificate& cert);

} // namespace custos::crypto
