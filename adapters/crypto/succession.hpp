#pragma once
// How a cluster's CA follows the one before it (docs/decisions/0053). The old CA signs a link: a
// certificate with the name and the key of the new one. The name has the number of the rekey.

#include "adapters/crypto/x509.hpp"

namespace custos::crypto {

/// Chains carry the links of this many rekeys. A party that has missed more must be set up again.
inline constexpr std::size_t ca_links_max = 6;

/// Returns the organization in the name of the CA that the rekey with this number has made.
std::string rekey_organization(std::int64_t number);
/// Returns that number, or 0 for a first CA and for any certificate that is not such a CA.
std::int64_t rekey_number(x509_st* ca);
inline std::int64_t rekey_number(const certificate& ca) {
  return rekey_number(ca.handle());
}

/// Returns `anchors` with each CA replaced by the last of the links that lead on from it. Anything
/// in `links` that is not a valid link is ignored.
std::vector<certificate> follow_links(std::vector<certificate> anchors,
                                      const std::vector<certificate>& links);

/// Returns the certificates in PEM, one after another.
std::string pem_of_all(const std::vector<certificate>& all);

} // namespace custos::crypto
